import assert from 'node:assert/strict';
import { test } from 'node:test';

import { contrastOf, isColour, textColourOn } from '../src/cluster/contrast.ts';

test('contrast has the values of WCAG', () => {
  assert.equal(contrastOf('#000000', '#ffffff').toFixed(2), '21.00');
  assert.equal(contrastOf('#ffffff', '#767676').toFixed(2), '4.54');
});

test('the text on any colour is readable', () => {
  for (let n = 0; n < 4096; n++) {
    const colour = `#${n.toString(16).padStart(3, '0').replace(/./g, '$&$&')}`;
    assert.ok(contrastOf(colour, textColourOn(colour)) >= 4.5, colour);
  }
});

test('only six hexadecimal digits are a colour', () => {
  assert.deepEqual(['#B91c1c', 'red', '#fff', '#b91c1c;', 'url(/x)'].map(isColour), [true, false, false, false, false]);
});
