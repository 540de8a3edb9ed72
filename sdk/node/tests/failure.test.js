// What a caller is told about an exception.
const assert = require('node:assert/strict');
const { test } = require('node:test');
const { error_document } = require('../dist/failure');

test('a failed connection to several addresses names its reason', () => {
  const cause = new AggregateError([new Error('connect ECONNREFUSED'), new Error('another')]);
  const { message, data } = error_document(new TypeError('fetch failed', { cause }));
  assert.equal(message, 'TypeError: fetch failed: AggregateError: connect ECONNREFUSED');
  assert.match(data.traceback, /Caused by: Error: connect ECONNREFUSED/);
});

test('a cause is named once, even in a cycle', () => {
  const cause = new Error('disk full');
  cause.cause = cause;
  assert.equal(error_document(new Error('cannot save: disk full', { cause })).message, 'cannot save: disk full');
});
