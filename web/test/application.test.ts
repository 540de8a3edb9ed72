import assert from 'node:assert/strict';
import { test } from 'node:test';

import { completeSince, type Crash, crashCounts, type CrashList, latestTotal, type PastDeployment, runsOf, type Usage } from '../src/pages/application/records.ts';

const time = (minute: number) => new Date(Date.UTC(2026, 0, 1, 0, minute)).toISOString();
const crash = (version: string, minute: number, reason = 'exited with status 3') => ({ package: version, at: time(minute), reason, starting: false }) as Crash;

test('a crash belongs to the last deployment of its version before it', () => {
  const recent = [['a', 30], ['b', 20], ['a', 10]].map(([version, minute]) => ({ package: version, at: time(Number(minute)) }) as PastDeployment);
  assert.deepEqual(crashCounts(recent, [crash('b', 31), crash('b', 25), crash('a', 21), crash('a', 5)]), [0, 2, 1]);
});

test('only neighbouring crashes with the same version and cause form a run', () => {
  const runs = runsOf([crash('a', 5), crash('a', 4), crash('a', 3, 'was killed'), crash('a', 2), crash('b', 1)]);
  assert.deepEqual(runs.map((run) => run.length), [2, 1, 1, 1]);
});

test('a copy that has stopped does not count towards the current use', () => {
  const usage = (...series: (number | null)[][]) => ({ copies: series.map((memory_bytes) => ({ memory_bytes })) }) as Usage;
  assert.equal(latestTotal(usage([1, 2, 3], [10, 20, null], [100, null, null]), 'memory_bytes'), 23);
  assert.equal(latestTotal(usage([100, null, null]), 'memory_bytes'), null);
});

test('the list of crashes is complete only after the oldest crash of each node that has dropped some', () => {
  const of = (node_id: string, number: number, minute: number) => ({ ...crash('a', minute), node_id, number });
  const crashes = [of('web-1', 31, 9), of('web-1', 30, 8), of('web-2', 1, 2)];
  assert.equal(completeSince({ crashes, omitted: 29 } as CrashList), Date.parse(time(8)) / 1000);
  assert.equal(completeSince({ crashes: crashes.slice(2), omitted: 0 } as CrashList), -Infinity);
});
