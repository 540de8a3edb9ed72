// The pages with 1,000 machines, some of which have stale facts or run an older release. The test plays their part of the API,
// and prints how long the page takes.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { base, button, checkLook, close, open, row } from './page.mjs';

const count = 1001; // one more than a page of the API
const slowest = 30_000; // in ms: far above the usual times, since other tests run beside this one
const now = new Date().toISOString();
const nodes = Array.from({ length: count }, (_, n) => ({
  node_id: `web-${n}`, address: `10.0.${n >> 8}.${n % 256}`, port: 8001, role: 'worker', status: n % 100 === 7 ? 'dead' : 'alive', state: 'ready', self: false, last_seen: now,
  metadata: { version: '1.3.0' }, tags: {}, labels: { env: n % 3 ? 'prod' : 'test', team: 'shop' }, services: ['system'], rtt_ms: 1, cpu_percent: n % 97, memory_percent: n % 89,
}));
const machines = nodes.map(({ node_id, status }, n) => {
  if (n % 50 === 3) return { node_id, status, as_of: null, facts: {}, error: 'runs a release without facts' };
  const facts = { 'os.name': 'Debian GNU/Linux 12 (bookworm)', 'disks./.used_percent': n % 92, 'packages.libc-bin': `2.${n}`, 'disks.full': n % 92 > 90 ? ['/'] : [], 'units.failed': n === 1 ? ['backup.service'] : [], 'reboot.pending': n % 4 === 0 };
  return { node_id, status, as_of: now, facts, ...(n === 1 ? { stale: { 'units.failed': 'systemctl did not finish within 9 s', 'packages.libc-bin': 'rpm did not finish within 9 s' } } : {}) };
});

async function openLarge() {
  const page = await open('settings');
  for (const [path, member, all] of [['/cluster/nodes', 'nodes', nodes], ['/cluster/facts', 'machines', machines]])
    await page.route((url) => url.pathname === path, (route) => {
      const from = Number(new URL(route.request().url()).searchParams.get('cursor'));
      return route.fulfill({ json: { [member]: all.slice(from, from + 1000), next_cursor: from ? null : '1000' } });
    });
  const dead = nodes.filter((node) => node.status === 'dead').map((node) => node.node_id);
  await page.route('**/cluster/problems', (route) => route.fulfill({ json: { summary: [{ severity: 'problem', kind: 'missing', code: 'node_missing', scope: { machine: true }, text: 'nodes are dead', nodes: dead }] } }));
  await page.reload();
  const tools = await page.context().newCDPSession(page);
  await tools.send('Performance.enable', { timeDomain: 'threadTicks' });
  page.cpuTime = async () => 1000 * (await tools.send('Performance.getMetrics')).metrics.find(({ name }) => name === 'TaskDuration').value; // of its main thread
  return page;
}

/** Runs `act` in the page, and reports the time until the page has drawn what `isDone` waits for. */
async function measure(context, page, what, act, isDone) {
  const before = await page.cpuTime();
  const ms = await page.evaluate(`(async () => {
    const frame = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    const rows = () => [...document.querySelectorAll('tbody tr')];
    const click = (text) => [...document.querySelectorAll('button')].find((one) => one.textContent.startsWith(text)).click();
    const started = performance.now();
    ${act};
    while (!(${isDone}) && performance.now() - started < ${slowest}) await new Promise((resolve) => setTimeout(resolve));
    await frame();
    return performance.now() - started;
  })()`);
  context.diagnostic(`${what}: ${Math.round(ms)} ms, ${Math.round((await page.cpuTime()) - before)} ms of CPU time`);
  assert.ok(ms < slowest, what);
}

test('the node table has all machines, and sorts and filters them quickly', async (context) => {
  const page = await openLarge();
  await page.locator('nav b').first().waitFor(); // the nodes are loaded
  const first = (name) => `rows()[0]?.cells[0].textContent === '${name}'`;
  const filter = (text) => `const field = document.querySelector('header input'); field.value = '${text}'; field.dispatchEvent(new Event('input'))`;
  await measure(context, page, 'open', `location.hash = '#/nodes?columns=os.name,disks./.used_percent,packages.libc-bin&sort=fact.packages.libc-bin'`, `rows()[0]?.textContent.includes('Debian')`);
  await row(page, 'web-1').first().getByText('stale').waitFor();
  await page.getByText(/No facts from web-3, .*runs a release without facts/).waitFor();
  await checkLook(page, 'large-nodes', { axe: false });
  await measure(context, page, 'sort', `click('Node'); await 0; click('Node')`, first('web-1000'));
  await measure(context, page, 'filter', filter('web-777'), first('web-777'));
  await measure(context, page, 'clear the filter', filter(''), first('web-1000'));
  const [saved] = await Promise.all([page.waitForEvent('download'), button(page, 'Download CSV').click()]);
  assert.equal(readFileSync(await saved.path(), 'utf8').trim().split('\r\n').length, count + 1);
  await measure(context, page, 'next page', `click('Next')`, first('web-900'));
  await page.getByText('Rows 101 to 200 of 1,001').first().waitFor();
  await close(page);
});

test('the overview stays short, and says what is stale or unknown', async () => {
  const page = await openLarge();
  await page.goto(`${base}/ui/#/`);
  await page.getByText('web-1: backup.service stale').waitFor();
  await page.getByText('Not known for 20 machines').first().waitFor();
  await checkLook(page, 'large-overview');
  const missing = page.getByRole('region', { name: 'Missing machines' });
  await button(missing, 'and 5 more').click();
  assert.equal(await missing.getByRole('listitem').count(), 10);
  await close(page);
});
