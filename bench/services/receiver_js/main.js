const params = { type: 'object', properties: { a: { type: 'integer' }, b: { type: 'integer' } }, required: ['a', 'b'] };

module.exports = class Run {
  // With the default role, the node writes an audit record for each call.
  static methods = { add: { description: 'Adds two numbers', public: true, params } };

  add({ a, b }) {
    return { sum: a + b };
  }
};
