// Runs main.js in the test kit. Each line of input is [method, args], and each line of output its result.
const { createInterface } = require('node:readline');
const { ServiceHarness } = require('p2p-admin-service/testing');

async function main() {
  const kit = await ServiceHarness.start(__dirname, { node_id: 'ctl' });
  kit.fleet.set_node('ctl', { role: 'coordinator' });
  kit.fleet.set_node('web');
  kit.fleet.set_node('off', { status: 'left' });
  kit.fleet.grant('exit', {
    run: (_, { code, word }) => ({ return_code: Number(code), last_line: word }),
    nodes: ['off', 'web'],
    params: { code: '[0-9]', word: '[a-z]+' },
    defaults: { code: '0' },
  });
  kit.fleet.grant('paired', { batch: 2, seconds: 600 });
  kit.fleet.grant('slow', { seconds: 600 });
  const own = { revoke: (name) => kit.fleet.revoke(name) ?? null, problems: () => kit.problems };
  for await (const line of createInterface({ input: process.stdin })) {
    const [method, args] = JSON.parse(line);
    console.log(JSON.stringify(method in own ? own[method](args) : await kit.call(method, args)));
  }
  await kit.stop();
}
main();
