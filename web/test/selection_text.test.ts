import assert from 'node:assert/strict';
import { test } from 'node:test';

import './browser_globals.ts';
import { flagsText, machinesText, variableText } from '../src/machines/selection_text.ts';

test('a selection reads as words', () => {
  assert.equal(machinesText({}), 'all machines');
  assert.equal(machinesText({ nodes: ['*'], labels: [] }), 'all machines');
  assert.equal(machinesText({ nodes: ['web-1', 'web-2'] }), 'web-1, web-2');
  assert.equal(machinesText({ nodes: ['!db-1'] }), 'all machines except db-1');
  assert.equal(machinesText({ nodes: ['web-*', 'db-1', '!web-3'], labels: ['env=prod', 'team=shop'] }), 'machines named web-* or db-1, with the labels env=prod and team=shop, except web-3');
});

test('a kind of selector that the page does not know is still shown', () => {
  assert.equal(machinesText({ site: ['fra1'] }), 'machines site: fra1');
  assert.equal(flagsText('something else'), 'something else');
});

test('the flags that a node writes read the same', () => {
  assert.equal(flagsText("--node '*'"), 'all machines');
  assert.equal(flagsText("--node 'web-[1,3],!web-3' --label env=prod"), 'machines named web-[1,3], with the label env=prod, except web-3');
  assert.equal(variableText('KEY --label env=prod'), 'KEY on machines with the label env=prod');
  assert.equal(variableText('KEY'), 'KEY');
});
