// A page says nothing that is untrue. dashboard_login.mjs covers tokens and users.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';

import { cli, closeAfterErrors, deploy, dialog, downloaded, line, pids, showJob, until } from './faults_kit.mjs';
import { api, base, button, checkLook, close, open, row } from './page.mjs';

const text = (page) => page.locator('main').innerText();

test('the results of a broadcast are only its own', async () => {
  const page = await open('broadcast?method=probe/note');
  await page.getByLabel('word').fill('earlier');
  await button(page, 'Call on 3 nodes').click();
  await page.getByText('3 of 3 succeeded').waitFor();
  await page.getByLabel('word').fill('later');
  await page.locator('#nodes').fill('web-1');
  await button(page, 'Call on 1 node').click();
  await page.getByText('1 of 1 succeeded').waitFor();
  assert.doesNotMatch((await text(page)) + (await downloaded(page, () => button(page, 'CSV').click())), /earlier|web-2/);
  await close(page);
});

test('an undone rollout names the version that has failed, and counts the copies that run again', async () => {
  assert.equal(deploy('clock', 'exec sleep 900', '--node', 'web-*'), 0);
  assert.notEqual(deploy('clock', 'exit 3'), 0);
  assert.notEqual(deploy('never', 'exit 3', '--node', 'web-1'), 0);
  const page = await open('deployments');
  const { package: good, rollout: { package: bad } } = await api(page, 'GET', '/deployments/clock');
  assert.notEqual(good, bad);
  const undone = `The rollout of ${bad.slice(0, 7)} was undone.`;
  await row(page, undone).getByText('2 of 2').waitFor();
  await checkLook(page, 'deployments-undone');
  await page.go('deployments/clock');
  await page.getByText(undone).first().waitFor();
  await checkLook(page, 'deployment-undone');
  await page.go('deployments/never');
  await page.getByText('No version is deployed.').waitFor();
  assert.doesNotMatch(await text(page), /Removed by/);
  await close(page);
});

test('a service that was removed, or never existed, was not put there by hand', async () => {
  const page = await open('services/clock');
  await page.getByText('Copies running').waitFor();
  assert.equal(cli('deploy', 'rm', 'clock', '--yes').status, 0);
  await page.getByText('No machine has a service of this name.').waitFor();
  assert.doesNotMatch(await text(page), /by hand/);
  await page.go('services/unheard');
  await page.getByRole('heading', { name: 'unheard' }).waitFor();
  await page.getByText('No machine has a service of this name.').waitFor();
  await checkLook(page, 'service-absent');
  assert.doesNotMatch(await text(page), /by hand/);
  await page.go('services/probe');
  await page.getByText('put on its machines by hand').waitFor();
  await closeAfterErrors(page);
});

test('a job tells what was skipped, cancelled and not run', async () => {
  const page = await open('run');
  assert.equal(await page.getByLabel('Time limit').getAttribute('placeholder'), 'none');
  await showJob(page, { command: 'false', select: { nodes: ['web-1'] }, batch: 1, max_failures: 0 });
  await page.getByText('0 of 1 ok, 1 failed').waitFor();
  assert.doesNotMatch(await text(page), /skipped/);

  await showJob(page, { command: 'echo begun; exec sleep 600', select: { nodes: ['web-1'] } });
  await line(page, 'begun').waitFor();
  await button(page, 'Cancel the job').click();
  await button(dialog(page), 'Cancel the job').click();
  await page.getByText('0 of 1 ok, 0 failed, 0 not run or unknown. 1 cancelled.').waitFor();

  await showJob(page, { command: 'true', working_dir: '/nowhere', select: { nodes: ['web-1'] } });
  await page.getByText('The job has not run on any machine.').waitFor();
  await close(page);
});

test('a test of a receiver says nothing about its replacement', async (context) => {
  const server = createServer((_, response) => response.writeHead(200, { Connection: 'close' }).end('thanks'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const page = await open('notifications');
  const save = async (path, verb) => {
    await button(page, 'Add a receiver').click();
    await page.getByLabel('Name').fill('ops');
    await page.getByLabel('Webhook URL').fill(`http://127.0.0.1:${server.address().port}/${path}`);
    await page.getByLabel('Gets').selectOption('failed');
    await button(dialog(page), verb).click();
    await dialog(page).waitFor({ state: 'detached' });
  };
  await save('first', 'Add');
  await button(page, 'Send a test').click();
  await page.getByText('Last answer').waitFor();
  await save('second', 'Replace');
  await page.getByText('Last answer').waitFor({ state: 'detached' });
  assert.doesNotMatch(await text(page), /was delivered|thanks/);
  await close(page);
});

test('a call that another machine has run is listed once', async () => {
  const page = await open('services/probe/report?target=web-1');
  await button(page, 'Call').click();
  await page.getByText('ran on web-1').waitFor();
  await page.go('traces');
  await row(page, 'probe/report').first().waitFor();
  assert.equal(await row(page, 'probe/report').count(), 1);
  const { port } = (await api(page, 'GET', '/cluster/nodes')).nodes.find((node) => node.node_id === 'web-2');
  execFileSync(process.env.P2P_ADMIN, ['call', '--coord', `127.0.0.1:${port}`, 'probe.noted', '--node', 'web-2']);
  await button(page, 'Refresh').click();
  await row(page, 'probe/noted').getByRole('link').click();
  await page.locator('.waterfall').getByText('probe/noted').waitFor();
  await close(page);
});

test('a logout ends the session on the node, or says that it has not', async () => {
  const page = await open('access');
  const [{ name, value }] = await page.context().cookies();
  const status = async () => (await fetch(`${base}/auth/session`, { headers: { Cookie: `${name}=${value}` } })).status;
  await page.route('**/auth/session', (route) => route.abort(), { times: 1 });
  await button(page, 'Log out').click();
  await page.getByText('You are still logged in.').waitFor();
  assert.equal(await status(), 200);
  await button(page, 'Log out').click();
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  assert.equal(await status(), 401);
  await closeAfterErrors(page);
});

test('a request that is refused during a logout does not log in again', async () => {
  const page = await open('access');
  await page.route('**/auth/session', async (route) => {
    if (route.request().method() !== 'DELETE') return route.continue();
    const response = await route.fetch();
    const refused = page.waitForResponse((one) => one.status() === 401);
    await page.evaluate(() => { location.hash = '#/audit'; });
    await refused;
    await page.waitForTimeout(1000);
    await route.fulfill({ response });
  });
  const logins = [];
  page.on('request', (request) => request.method() === 'POST' && request.url().endsWith('/auth/session') && logins.push(request));
  await button(page, 'Log out').click();
  await page.getByLabel('Invitation or access token').waitFor();
  assert.equal(logins.length, 0);
  await closeAfterErrors(page);
});

test('a logout clears the other tabs', async () => {
  const page = await open('access');
  const other = await page.context().newPage();
  await other.goto(`${base}/ui/#/run`);
  await other.getByLabel('Command', { exact: true }).fill('private');
  await button(page, 'Log out').click();
  await other.getByLabel('Invitation or access token').waitFor();
  await closeAfterErrors(page);
});

test('a machine that is forgotten leaves its page', async () => {
  const page = await open('nodes/web-2');
  process.kill(pids['web-2'], 'SIGTERM');
  await button(page, 'Forget').click();
  await button(dialog(page), 'Forget').click();
  await until(async () => !(await text(page)).includes('Labels'));
  await page.reload();
  await page.getByRole('alert').waitFor();
  assert.doesNotMatch(await text(page), /Labels/);
  await closeAfterErrors(page);
});
