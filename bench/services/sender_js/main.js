const { load } = require('./load.js');

module.exports = class Run {
  static methods = { many: { description: 'Calls receiver_js for some seconds', public: true } };

  many(command) {
    return load((args) => this.proxy.receiver_js.add(args), command);
  }
};
