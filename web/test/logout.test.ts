import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

/** They describe the browser, the connection or the login itself. */
const lasting = ['chosenLanguage', 'hasEnded', 'hasKey', 'hash', 'loadedFonts', 'loginError', 'lostSince', 'session', 'theme', 'visit', 'windowWidth'];

test('every signal of a module is forgotten when a login ends', () => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((name) => /\.tsx?$/.test(name));
  const kept = files.flatMap((name) => {
    const text = readFileSync(`src/${name}`, 'utf8');
    const forgotten = [...text.matchAll(/^forgetAtLogout\((.*)\);/gm)].flatMap((match) => match[1]!.split(', '));
    return [...text.matchAll(/^(?:export )?const (\w+) = signal\b/gm)].map((match) => match[1]!).filter((one) => !forgotten.includes(one));
  });
  assert.deepEqual(kept.toSorted(), lasting);
});
