const assert = require('node:assert/strict');
const { test } = require('node:test');
const { FrameReader, FrameWriter, LARGEST_FRAME } = require('../dist/frames');
const { seeded } = require('./random');

function draw_texts(random) {
  const length = () => [1 + random(3), 1 + random(300), 1 + random(300), 65526 + random(12)][random(4)];
  return Array.from({ length: 1 + random(8) }, () => ['x', 'x', 'é', '€', '😀'][random(5)].repeat(length()));
}

function written(texts, random) {
  const parts = [];
  const writer = new FrameWriter((bytes) => parts.push(bytes));
  for (const text of texts) {
    writer.add(text);
    if (random(3) === 0) writer.flush();
  }
  writer.flush();
  return Buffer.concat(parts);
}

function read_in_pieces(bytes, random) {
  const texts = [];
  const reader = new FrameReader((text) => texts.push(text));
  try {
    for (let at = 0; at < bytes.length; ) {
      const count = bytes.copy(reader.space(), 0, at, at + 1 + random([3, 500, 200_000][random(3)]));
      assert.ok(count > 0);
      at += count;
      reader.filled(count);
    }
  } catch (error) {
    assert.match(error.message, /invalid frame/);
    return { texts, end: 'refused' };
  }
  return { texts, end: 'open' };
}

function read_at_once(bytes) {
  const texts = [];
  for (let at = 0; at + 4 <= bytes.length; ) {
    const length = bytes.readUInt32BE(at);
    if (length === 0 || length > LARGEST_FRAME) return { texts, end: 'refused' };
    at += 4 + length;
    if (at <= bytes.length) texts.push(bytes.toString('utf8', at - length, at));
  }
  return { texts, end: 'open' };
}

test('frames arrive whole however the bytes are split', () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = seeded(seed * 7919);
    const texts = draw_texts(random);
    assert.deepEqual(read_in_pieces(written(texts, random), random), { texts, end: 'open' }, `seed ${seed}`);
  }
});

test('damaged bytes are read as the simplest parser reads them', () => {
  const ends = new Set();
  for (let seed = 1; seed <= 400; seed++) {
    const random = seeded(seed * 7919);
    const bytes = written(draw_texts(random), random);
    for (let i = 0; i < 3; i++) bytes[random([4, 30, bytes.length][random(3)])] = random(2) * random(256);
    const expected = read_at_once(bytes);
    assert.deepEqual(read_in_pieces(bytes, random), expected, `seed ${seed}`);
    ends.add(expected.end);
  }
  assert.equal(ends.size, 2);
});
