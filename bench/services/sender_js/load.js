// The load of nats_tables.py, for both contenders: calls `add` for some seconds, and checks every result.
exports.load = async (add, { seconds, in_flight }) => {
  const start = performance.now();
  let succeeded = 0;
  async function lane() {
    for (let a = 0; performance.now() < start + seconds * 1000; ++a, ++succeeded) {
      const { sum } = await add({ a, b: 1 });
      if (sum !== a + 1) throw new Error(`${a} + 1 is not ${sum}`);
    }
  }
  await Promise.all(Array.from({ length: in_flight }, lane));
  return { succeeded, seconds: (performance.now() - start) / 1000 };
};
