// The bank of concurrency_test.py.
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

async function pay(folder) {
  if (existsSync(`${folder}/paid`)) return 'refused';
  writeFileSync(`${folder}/began`, '');
  while (!existsSync(`${folder}/gate`)) await pause(10);
  writeFileSync(`${folder}/paid`, '');
  return 'paid';
}

const params = { type: 'object', properties: { folder: { type: 'string' } } };

export class Run {
  static methods = {
    withdraw: { public: true, params, max_concurrency: 1 },
    limited_by_settings: { public: true, params },
    relay: { public: true, params },
  };

  withdraw({ folder }) {
    return pay(folder);
  }

  limited_by_settings({ folder }) {
    return pay(folder);
  }

  relay({ folder }) {
    return this.proxy.js.limited_by_settings({ folder });
  }
}
