/** ECMA-48: control strings, control sequences and other escape sequences, in their 7-bit and 8-bit forms, and SO and SI. */
const escapeSequences = new RegExp(
  ['(?:\x1b[\\]PX^_]|[\x90\x98\x9d-\x9f])[^\x07\x1b\x80-\x9f]*(?:\x07|\x1b\\\\|\x9c)', '(?:\x1b\\[|\x9b)[ -?]*[@-~]?', '\x1b[ -/]*[0-~]?', '[\x0e\x0f\x80-\x9f]'].join('|'),
  'g',
);

/** Output that was written for a terminal, as plain text. */
export const withoutEscapes = (text: string): string => text.replace(escapeSequences, '');
