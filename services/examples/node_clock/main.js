// node_clock: a service in Node.js. host.js, which is the same for every service, connects it to the node.
'use strict';
const { setTimeout: sleep } = require('node:timers/promises');

// `code` is one of the API's error codes; an error without it reaches the caller as method_failed.
const invalid_params = (message) => Object.assign(new Error(message), { code: -32602 });
const takes = (properties) => ({ type: 'object', properties, additionalProperties: false });

module.exports = class Run {
  static SERVICE_NAME = 'node_clock';
  static info = { description: 'Tells the time in any time zone', dependencies: ['system'] };

  // The options are those of C++. `public: true`: callable from outside this node. `role` is the minimum role of the
  // caller. `params` is a JSON Schema: the node rejects arguments that do not match it.
  static methods = {
    get_time: {
      description: 'Returns the time in a time zone',
      public: true,
      role: 'viewer',
      params: takes({ zone: { type: 'string', default: 'UTC' } }),
    },
    countdown: {
      description: 'Counts the seconds down',
      public: true,
      role: 'viewer',
      stream: true,
      timeout: 600,
      params: takes({ from: { type: 'integer', default: 10 } }),
      result: { type: 'integer' },
    },
    compare: {
      description: "Returns how far this clock is ahead of the coordinator's",
      public: true,
      role: 'viewer',
      params: takes({}),
    },
  };

  get_time({ zone = 'UTC' }) {
    try {
      return { zone, time: new Date().toLocaleString('sv-SE', { timeZone: zone }) };
    } catch {
      throw invalid_params(`zone: unknown time zone ${zone}; use a name such as Europe/Berlin`);
    }
  }

  // Each item is sent when it is yielded. While 64 items are unread, the generator waits for the reader.
  async *countdown({ from = 10 }, { signal }) {
    if (from < 1 || from > 500) throw invalid_params('from: must be 1 to 500');
    for (let left = from; left > 0; left--) {
      yield left;
      await sleep(1000, undefined, { signal }); // throws as soon as the reader disconnects
    }
  }

  // The second parameter describes the running call: its caller, deadline and trace. Calls through `proxy` are made
  // for the same caller.
  async compare(_, { caller }) {
    console.log(`${caller.user} asked for the time`);
    const began = Date.now();
    const { node_id, timestamp } = await this.proxy.system.coordinator.ping();
    const middle = (began + Date.now()) / 2;
    return { asked_by: caller.user, coordinator: node_id, ahead_ms: Math.round(middle - Date.parse(timestamp)) };
  }
};
