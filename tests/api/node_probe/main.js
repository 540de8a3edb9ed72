// Runs the scenarios of store_kits_test.py and fleet_kits_test.py, on a node or in kit.js.
const assert = require('node:assert/strict');
const { BaseService, cluster, Errc } = require('p2p-admin-service');

const change = ([kind, key, ...rest]) =>
  kind === 'Put' ? { op: 'put', key, value: rest[0], version: rest[1] } : { op: 'delete', key, version: rest[0] };

const FUNCTIONS = {
  store_write: (service, changes) => cluster.store_write(service, changes.map(change)),
  store_scan: (service, [prefix, after, limit]) => cluster.store_scan(service, { prefix, after, limit }),
  store_keys: async (service, [prefix]) => (await cluster.store_keys(service, prefix)).length,
  start_runbook: (service, { name, ...options }) => cluster.start_runbook(service, name, options),
  job: (service, { id, ...options }) => cluster.job(service, id, options),
  nodes: cluster.nodes,
  raise_problem: (service, { name, text }) => cluster.raise_problem(service, name, text),
  clear_problem: (service, { name }) => cluster.clear_problem(service, name),
};

module.exports = class Run extends BaseService {
  static methods = { ask: { public: true }, ask_briefly: { public: true, timeout: 5 } };

  async ask(request) {
    try {
      return await FUNCTIONS[request.function](this, request.arguments);
    } catch (error) {
      const { code, reason = null, key = null } = error.data;
      assert.equal(error.code, Errc[code]);
      return request.function.startsWith('store_') ? { error: code, reason, key } : { error: code, reason };
    }
  }

  ask_briefly(request) {
    return this.ask(request);
  }
};
