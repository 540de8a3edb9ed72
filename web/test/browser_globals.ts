// What src/texts.ts needs from a browser. A test of texts imports this first.
Object.defineProperties(globalThis, {
  localStorage: { value: { getItem: () => null } },
  navigator: { value: { language: 'en', languages: ['en'] } },
});
