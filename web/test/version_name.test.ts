import assert from 'node:assert/strict';
import { test } from 'node:test';

import { versionName } from '../src/services/version_name.ts';

const namesOf = (...copies: [version: string | null, program: string][]) => {
  const all = copies.map(([version, program]) => ({ version, program }));
  return all.map((copy) => versionName(copy, all));
};

test('copies with the same files have one name, also if one has not started', () => {
  assert.deepEqual(namesOf(['1.0.0', 'd23fa5c'], [null, 'd23fa5c']), ['1.0.0', '1.0.0']);
});

test('copies with other files have other names', () => {
  assert.deepEqual(namesOf(['1.0.0', 'aaaaaaa'], ['1.0.0', 'bbbbbbb'], [null, 'ccccccc']), ['1.0.0 (aaaaaaa)', '1.0.0 (bbbbbbb)', 'ccccccc']);
});
