// What planned work costs a service. jobs_test.py has deployed the only copy of greeter on ctl.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { api, button, checkLook, close, closeAfterRefusals, open, row } from './page.mjs';

const outage = 'greeter: no ready copy remains without ctl';
const read = (page, path) => page.evaluate(async (to) => (await fetch(to)).json(), path);

const risks = (page) => page.getByRole('dialog').getByRole('alert', { name: 'Risks' });
const stateOfNode = async (page) => (await read(page, '/cluster/nodes/ctl')).state;

test('disabling the last copy is announced, and is no risk', async () => {
  const page = await open('services/greeter');
  const dialog = page.getByRole('dialog');
  await button(page, 'Disable').click();
  await dialog.getByText('p2p_admin service disable greeter --node ctl').waitFor();
  await dialog.getByText(/greeter.*ready copy/).waitFor();
  assert.equal(await risks(page).count(), 0);
  await checkLook(page, 'disable');
  await close(page);
});

test('a reboot names its risk, and its request accepts exactly that', async () => {
  const page = await open('reboot?nodes=ctl');
  const started = [];
  await page.route('**/jobs', (route) => {
    const request = route.request().postDataJSON();
    if (request.dry_run) return route.fallback();
    started.push(request); // ctl is the machine that runs this test
    return route.fulfill({ status: 409, json: { title: 'Held back by the test', status: 409 } });
  });
  await button(page, 'Show the plan').click();
  await risks(page).getByText(/Outage of a service: greeter/).waitFor();
  await checkLook(page, 'reboot-risk');
  await button(page.getByRole('dialog'), 'Reboot 1 machine anyway').click();
  await page.getByText('Held back by the test').waitFor();
  assert.deepEqual(started.map(({ accept, select }) => [accept, select]), [[['outage:greeter'], { nodes: ['ctl'] }]]);
  await closeAfterRefusals(page);
});

test('a runbook shows the risks that it accepts, and asks for no others', async () => {
  const page = await open('run');
  await api(page, 'POST', '/runbooks', { runbooks: [{ name: 'nightly', job: { reboot: {}, select: { nodes: ['ctl'] }, accept: ['outage:greeter'] } }] });
  await page.go('runbooks/nightly');
  await page.getByText('Every run accepts these risks without asking: outage:greeter').waitFor();
  await checkLook(page, 'runbook-accepts');
  await button(page, 'Show the plan').click();
  await button(page.getByRole('dialog'), 'Run on 1 node').waitFor();
  await close(page);
});

test('a risk that the plan did not have is asked about again, even after a double click', async () => {
  const page = await open('nodes/ctl', { locale: 'ru' });
  await page.route(/drain.*dry_run/, (route) => route.fulfill({ json: {} }));
  await button(page, 'Вывести').click();
  await button(page.getByRole('dialog'), 'Вывести').click();
  const anyway = button(page.getByRole('dialog'), 'Вывести, несмотря на риск');
  await anyway.dispatchEvent('click', { detail: 2 });
  await page.getByRole('dialog').getByText('--accept outage:greeter').waitFor();
  await checkLook(page, 'late-risk');
  assert.deepEqual([await anyway.isEnabled(), await stateOfNode(page)], [true, 'ready']);
  await closeAfterRefusals(page);
});

test('a secret of another service is never overwritten', async () => {
  const page = await open('run');
  await api(page, 'POST', '/vars', { set: [{ name: 'PASSWORD', value: 'that of billing' }], nodes: ['ctl'], for: ['billing'], healthy_for_ms: 0 });
  while ((await read(page, '/vars')).change.status === 'running') await page.waitForTimeout(200);
  await page.go('services/greeter');
  await button(page, 'Add a variable').click();
  for (const [name, text] of Object.entries({ Name: 'PASSWORD', Nodes: 'ctl', Value: 'that of greeter' })) await page.locator('form').getByRole('textbox', { name }).fill(text);
  await button(page, 'Review').click();
  await page.getByRole('alert').getByText(/secret of billing.*another name/).waitFor();
  await checkLook(page, 'secret-risk');
  assert.deepEqual((await read(page, '/vars')).vars[0].for, ['billing']);
  await closeAfterRefusals(page);
});

test('a drain happens once its outage is accepted', async () => {
  const page = await open('nodes/ctl');
  const dialog = page.getByRole('dialog');
  await button(page, 'Drain').click();
  await risks(page).getByText(/Outage of a service: greeter/).waitFor();
  await dialog.getByText('p2p_admin drain ctl --accept outage:greeter').waitFor();
  await checkLook(page, 'drain-risk');
  assert.equal(await stateOfNode(page), 'ready');
  await button(dialog, 'Drain anyway').click();
  await dialog.waitFor({ state: 'detached' });
  assert.equal(await stateOfNode(page), 'draining');
  await closeAfterRefusals(page);
});

test('copies that are not ready and jobs with warnings are marked', async () => {
  const page = await open('settings');
  const json = await read(page, '/deployments/greeter');
  json.unmet = [];
  Object.assign(json.nodes[0], { ready: false, unready_reason: 'it is unhealthy: no database' });
  await page.route('**/deployments/greeter', (route) => route.fulfill({ json }));
  await page.go('deployments/greeter');
  await page.getByText('The copy on ctl is not ready: it is unhealthy').waitFor();
  await checkLook(page, 'unready', { axe: false });
  const nodes = [{ node_id: 'ctl', status: 'done', warnings: [outage] }];
  const job = { job_id: 'abc-ctl', command: 'reboot', status: 'done', by: 'ann', started_at: json.at, total_count: 1, success_count: 1, warning_count: 1, nodes };
  await page.route(/\/jobs(\?|$)/, (route) => route.fulfill({ json: { jobs: [job], nodes: [] } }));
  await page.route(/\/jobs\/abc-ctl/, (route) => route.fulfill({ body: `${JSON.stringify(route.request().url().includes('output') ? { job } : job)}\n` }));
  await page.go('jobs');
  await row(page, '1 with warnings').getByRole('link').click();
  await row(page, outage).waitFor();
  await checkLook(page, 'warned', { axe: false });
  await close(page);
});
