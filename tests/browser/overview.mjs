// The overview of one real machine, and of larger clusters whose part of the API the test plays. Also the cluster's title.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { findFlaws } from './flaws.mjs';
import { api, axe, button, checkLook, close, open, tile } from './page.mjs';

const now = new Date().toISOString();
const machine = (node_id, services, status = 'alive') =>
  ({ node_id, status, state: 'ready', role: 'worker', address: '10.0.0.1', port: 8001, last_seen: now, metadata: {}, tags: {}, services: [...services, 'system'], cpu_percent: 12, memory_percent: 40 });
const problem = (code, service, nodes, text, more = {}) =>
  ({ severity: 'problem', kind: 'service', code, scope: { machine: true, service }, caused_by: null, nodes, text, hint: 'p2p_admin services', remedy: 'Fix it.', ...more });
const unhealthy = (service, node) => problem('service_unhealthy', service, [node], `${service} on ${node}: no database`);
const rows = (page) => page.locator('.problems > li');

/** The overview of a cluster with these machines and problems. */
async function openCluster(nodes, summary, options) {
  const page = await open('settings', options);
  const services = [...new Set(nodes.flatMap((node) => node.services))].map((name) => {
    const holders = nodes.filter((node) => node.services.includes(name));
    const running = holders.filter((node) => node.status === 'alive');
    return { name, status: 'running', nodes: running.map((node) => node.node_id), total: holders.length, running: running.length, health: { state: 'healthy', copies: running.length } };
  });
  const responses = { '/cluster/nodes': { nodes }, '/services': { services }, '/cluster/services': { services, nodes: [] }, '/cluster/problems': { summary }, '/cluster/facts': { machines: [] } };
  await page.route((url) => url.pathname in responses, (route) => route.fulfill({ json: responses[new URL(route.request().url()).pathname] }));
  await page.reload();
  await page.go('');
  await page.locator('.tile').first().waitFor();
  return page;
}

async function assertOnFirstScreen(page, locator) {
  const { y, height } = await locator.boundingBox();
  assert.ok(y >= 0 && y + height <= page.viewportSize().height, `${locator} is below the first screen`);
}

/** Also on a phone, nothing is clipped or too small. */
async function checkAll(page, name) {
  await page.setViewportSize({ width: 390, height: 900 });
  assert.deepEqual(await page.evaluate(findFlaws), []);
  await checkLook(page, name);
}

test('one machine shows its services, and that it is healthy, also on the first screen of a phone', async () => {
  const page = await open('', { viewport: { width: 390, height: 664 } });
  await assertOnFirstScreen(page, page.getByText('The cluster is healthy'));
  await assertOnFirstScreen(page, tile(page, 'alone').getByRole('link', { name: 'greeter running' }));
  await page.getByText('This is the only node').waitFor();
  await checkAll(page, 'overview-alone');
  await close(page);
});

test('without the list of problems, nothing is called well', async () => {
  const page = await open('');
  await page.getByText('The cluster is healthy').waitFor();
  await page.route('**/cluster/problems', (route) => route.fulfill({ status: 503, json: { title: 'Unavailable', status: 503 } }));
  await page.reload();
  await page.getByText('The state is not known').waitFor();
  await tile(page, 'alone').getByRole('link', { name: 'greeter unknown' }).waitFor();
  assert.equal(await page.getByText('The cluster is healthy').count(), 0);
  await page.context().close();
});

test('problems with one cause share a row, which can show them all', async () => {
  const names = ['api', 'blog', 'search', 'shop'];
  const page = await openCluster([machine('web-1', names), machine('web-2', ['shop']), machine('db-1', ['orders'], 'dead')], [
    problem('node_missing', undefined, ['db-1'], 'node db-1 is dead', { kind: 'missing' }),
    problem('copies_missing', 'orders', ['web-1'], 'orders: 0 of 1 copies', { scope: { machine: false, service: 'orders' }, caused_by: 'missing_holders' }),
    ...names.map((name) => problem('limit_without_controller', name, ['web-1'], `${name} on web-1: the kernel does not enforce its limit`, { severity: 'warning' })),
  ], { colorScheme: 'dark' });
  await page.getByText('2 problems need attention').waitFor();
  assert.equal(await rows(page).count(), 2);
  assert.match(await rows(page).first().innerText(), /db-1 is dead[\s\S]*As a result\s+orders: 0 of 1 copies/);
  assert.match(await rows(page).last().innerText(), /api, blog, search, shop/);
  await checkAll(page, 'overview-causes');
  await button(rows(page).last(), 'and 3 more').click();
  assert.equal(await rows(page).last().getByRole('link', { name: 'does not enforce' }).count(), 4);
  await close(page);
});

test('on a phone, the picture follows the worst problem on the first screen, and names stay whole', async () => {
  const name = 'payment_reconciliation';
  const codes = ['service_unhealthy', 'service_failed', 'copies_missing', 'method_failing', 'timer_failing'];
  const page = await openCluster([machine('web-1', [name])], codes.map((code, n) => problem(code, `service-${n}`, ['web-1'], `service-${n} on web-1: no database`)), { viewport: { width: 390, height: 664 } });
  await assertOnFirstScreen(page, page.locator('.tile h3'));
  const { height } = await page.locator('.service-list').getByRole('link', { name }).boundingBox();
  assert.ok(height < 30, 'the name has one line');
  await checkAll(page, 'overview-phone');
  await page.setViewportSize({ width: 390, height: 664 });
  await button(page, 'and 4 more').click();
  assert.equal(await rows(page).count(), 5);
  await close(page);
});

const fifty = Array.from({ length: 50 }, (_, n) => `service-${n}`);

test('one unhealthy copy among 10,000 is on the first screen, and equal machines share a tile', async () => {
  const page = await openCluster(Array.from({ length: 200 }, (_, n) => machine(`web-${n}`, fifty)), [unhealthy('service-49', 'web-177')]);
  await assertOnFirstScreen(page, tile(page, 'web-177').getByRole('link', { name: 'service-49 unhealthy' }));
  await assertOnFirstScreen(page, page.getByRole('heading', { name: '199 machines' }));
  assert.match(await page.locator('.service-list li').first().innerText(), /service-49[\s\S]*degraded/);
  await checkAll(page, 'overview-alike');
  await button(tile(page, 'web-177'), 'and 42 more').click();
  assert.equal(await tile(page, 'web-177').locator('.copy').count(), 50);
  await close(page);
});

test('a picture that leaves out machines says how many of them need attention', async () => {
  const nodes = Array.from({ length: 200 }, (_, n) => machine(`web-${n}`, [...new Set([fifty[n % 50], fifty[(n + 1 + Math.floor(n / 50)) % 50]])]));
  const page = await openCluster(nodes, nodes.slice(185).map(({ node_id, services }) => unhealthy(services[0], node_id)));
  await page.getByText('3 of them need attention.').waitFor();
  assert.equal(await page.locator('.copy.bad').count(), 12);
  assert.equal(await page.locator('.service-list').getByText('degraded').count(), 15);
  await checkAll(page, 'overview-many');
  await button(page, 'Show 188 more machines').click();
  assert.deepEqual([await page.locator('.tile').count(), await page.locator('.copy.bad').count()], [200, 15]);
  await page.getByLabel('Filter tables').fill('web-77');
  await tile(page, 'web-199').waitFor({ state: 'detached' });
  assert.deepEqual(await page.locator('.tile h3').allInnerTexts(), ['web-77']);
  await close(page);
});

test('the title is in the header, the tab and a question, stays text, and is readable in any colour', async () => {
  const page = await open('nodes/alone');
  const title = '<b>production</b> in the far north-west';
  for (const [color, rgb] of [['#ffff00', 'rgb(255, 255, 0)'], ['#000000', 'rgb(0, 0, 0)'], ['#777777', 'rgb(119, 119, 119)']]) {
    await api(page, 'POST', '/cluster/title', { title, color });
    await page.waitForFunction((wanted) => [...document.querySelectorAll('header bdi')].some((one) => getComputedStyle(one).backgroundColor === wanted), rgb);
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({ colorScheme });
      await page.evaluate(axe);
      const { violations, passes } = await page.evaluate(() => axe.run('header', { runOnly: ['color-contrast'] }));
      assert.deepEqual([violations, passes.length], [[], 1], `${color}, ${colorScheme}`);
    }
  }
  assert.equal(await page.locator('header bdi').textContent(), title);
  assert.equal(await page.title(), `${title} · alone · Nodes · P2P Admin`);
  await button(page, 'Drain').click();
  await page.getByRole('dialog').getByText(title).waitFor();
  await checkLook(page, 'title');
  await page.keyboard.press('Escape');
  await api(page, 'DELETE', '/cluster/title');
  await page.locator('header bdi').waitFor({ state: 'detached' });
  assert.equal(await page.title(), 'alone · Nodes · P2P Admin');
  await close(page);
});
