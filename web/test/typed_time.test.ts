import './browser_globals.ts';
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { chosenLanguage } from '../src/base/texts.ts';
import { withZone } from '../src/base/typed_time.ts';
import { dateAndTime } from '../src/base/units.ts';

process.env['TZ'] = 'Asia/Tokyo';
const now = new Date('2027-01-09T20:00:00Z');

test('a time without a zone is one of the browser', () => {
  assert.equal(withZone('2027-01-09 17:53'), '2027-01-09T08:53:00.000Z');
  assert.equal(withZone('2027-01-09'), '2027-01-08T15:00:00.000Z');
  assert.equal(withZone(' 4:30:16 ', true, now), '2027-01-09T19:30:16.999Z');
});

test('every date that a table shows is read back', () => {
  for (const language of ['en', 'ru'] as const) {
    chosenLanguage.value = language;
    for (let month = 0; month < 12; month++) {
      const time = new Date(2026, month, 3, 7, 8, 9).toISOString();
      assert.equal(withZone(dateAndTime(time)), time);
    }
  }
});

test('durations, zones and mistakes are left to the node', () => {
  for (const text of ['', '2h', '7d', '2027-01-09T17:53:00Z', '2027-01-09T17:53:00+03:00', '2027-02-30', '25:00', 'yesterday']) assert.equal(withZone(text), text);
});
