// @NAME@: a service of p2p_admin, for Node.js 18 or later. Save a change while a node runs, and the node loads it.
// host.js connects it to the node; the comment at its beginning lists all that a service can have.
'use strict';

const takes = (properties, ...required) => ({ type: 'object', properties, required, additionalProperties: false });

module.exports = class Run {
  static SERVICE_NAME = '@NAME@';
  static info = { description: 'Greets its caller' };

  // `public: true`: callable from outside, by HTTP, the command line and other nodes. The default is false: callable
  // only by services of this node. `role` is the minimum role of the caller. `params` is a JSON Schema: the node
  // rejects arguments that do not match it.
  static methods = {
    greet: {
      description: 'Greets someone by name',
      public: true,
      role: 'viewer',
      params: takes({ name: { type: 'string', default: 'world' } }),
    },
    set_greeting: {
      description: 'Sets the greeting to use instead of hello',
      public: true,
      role: 'operator',
      params: takes({ greeting: { type: 'string' } }, 'greeting'),
    },
  };

  greeting = 'hello';

  greet({ name = 'world' }) {
    return { greeting: `${this.greeting}, ${name}`, node_id: this.node.node };
  }

  set_greeting({ greeting }) {
    // The caller gets this error. `code` is one of the API's error codes; -32602 is invalid_params.
    if (greeting.length < 1 || greeting.length > 100)
      throw Object.assign(new Error('greeting: must be 1 to 100 characters long'), { code: -32602 });
    console.log(`greeting changed to ${greeting}`);
    this.greeting = greeting;
  }
};
