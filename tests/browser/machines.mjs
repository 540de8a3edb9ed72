// Machines on the pages: facts, labels, history, journals and rules. tests/machines/dashboard_test.py prepares three
// machines, and checks the effects afterwards. The steps build on each other.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { button, checkLook, logIn, row } from './page.mjs';

const { P2P_ADMIN_LINK: adminLink, P2P_EVE_LINK: eveLink } = process.env;
const region = (page, name) => page.getByRole('region', { name, exact: true }).first();
const tab = (page, name) => page.locator('.tabs').getByRole('link', { name }).click();
const names = (page) => page.locator('tbody td:first-child').allInnerTexts();
const line = (page, text) => page.locator('.line', { hasText: text });
let admin;
let eve;

async function confirm(page, name) {
  await button(page.getByRole('dialog'), name).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

test('the overview begins with the machines that need attention', async () => {
  const page = (admin = await logIn(adminLink));
  await region(page, 'Missing machines').getByText('web-2 has left').waitFor();
  await region(page, 'Full disks').getByText(/web-1: \/ \(\d+ %\)/).waitFor();
  await region(page, 'Failed units').getByText('web-1: backup.service').waitFor();
  await region(page, 'Pending reboots').getByText('web-1: required by libc6').waitFor();
  assert.equal(await page.getByText('No problems detected.').count(), 0);
  await checkLook(page, 'overview');
  await page.getByRole('link', { name: 'Failed units' }).click();
  await row(page, 'backup.service').waitFor();
  assert.deepEqual(await names(page), ['web-1']);
});

test('labels are changed for the machines that the table shows', async () => {
  const page = admin;
  await page.go('nodes?q=web-');
  await page.getByText('Labels of these 2 machines').click();
  await page.getByLabel('Label changes').fill('env=prod team=shop');
  await button(page, 'Change labels').click();
  await confirm(page, 'Change labels');
  await page.getByText(/not yet confirmed by web-2/).waitFor();
  await row(page, 'web-2').getByRole('link', { name: 'web-2' }).click();
  await page.getByLabel('Label changes').fill('team');
  await button(page, 'Change labels').click();
  await page.getByText('Invalid change: team.').waitFor();
  await page.getByLabel('Label changes').fill('team-');
  await button(page, 'Change labels').click();
  await confirm(page, 'Change labels');
  await page.getByRole('link', { name: 'team=shop' }).waitFor({ state: 'detached' });
  await page.getByRole('link', { name: 'env=prod' }).click();
  await row(page, 'web-1').getByText('team=shop').waitFor();
  assert.deepEqual(await names(page), ['web-1', 'web-2']);
});

test('facts are columns and conditions, and stay text in a CSV file', async () => {
  const page = admin;
  await page.go('nodes');
  for (const key of ['packages.libc6', 'local.site.rack']) {
    await page.getByLabel('Fact to add as a column').fill(key);
    await button(page, 'Add column').click();
  }
  await button(page, 'Remove the column Operating system').click();
  await page.reload();
  await row(page, 'web-1').getByText('=1+1').waitFor();
  assert.match(await row(page, 'web-2').innerText(), /2\.\d+-.*(ago|now)/s, 'a machine that is off has its last facts, with their age');
  await checkLook(page, 'nodes');
  const [saved] = await Promise.all([page.waitForEvent('download'), button(page, 'Download CSV').click()]);
  assert.match(readFileSync(await saved.path(), 'utf8'), /\r\nweb-1,alive,env=prod team=shop,\d+,2\.[^,]+,"'=1\+1;'=1",/);
  await page.getByLabel('Conditions').fill('packages.libc6 > 2.9 local.site.rack=*1');
  await page.getByText(/local.site.rack is not known .*coordinator-8001, web-2/).waitFor();
  assert.deepEqual(await names(page), ['web-1']);
  await checkLook(page, 'nodes-condition');
  await page.getByLabel('Conditions').fill('kernel');
  await page.getByRole('alert').getByText('kernel').waitFor();
  assert.deepEqual(await names(page), []);
  page.troubles = page.troubles.filter((text) => !text.includes('status of 400'));
});

test('a command goes to the machines that a label and a condition select', async () => {
  const page = admin;
  await page.go('run');
  await page.getByLabel('Command', { exact: true }).fill('hostname');
  await page.getByLabel('Labels').fill('env=prod');
  await page.getByLabel('Conditions').fill('local.site.rack=*1');
  await page.getByText('1 node: web-1').waitFor();
  await page.getByText(/is not known .*web-2/).waitFor();
  await page.getByText("p2p_admin run --label env=prod --where 'local.site.rack=*1' -- hostname").waitFor();
  await checkLook(page, 'run');
  await button(page, 'Run on 1 node').click();
  await page.getByText('1 of 1 ok').waitFor();
});

test('the page of a machine shows its facts, history, packages, processes, units, jobs and journal', async () => {
  const page = admin;
  await page.go('nodes/web-1?period=7d');
  await region(page, 'Machine').getByText('Debian GNU/Linux').waitFor();
  await page.getByText(/Collecting local.* failed: .*broken.json/).waitFor();
  await region(page, 'Disks').getByText('nearly full').first().waitFor();
  // Whether the CPU chart has a line so many days ago.
  const drawn = (days) => page.locator('.history canvas').first().evaluate((canvas, days) => {
    const { offsetLeft, offsetWidth } = canvas.parentElement.querySelector('.u-over');
    const { data } = canvas.getContext('2d').getImageData(offsetLeft + offsetWidth * (1 - days / 7), 0, 1, canvas.height);
    return data.some((red, at) => at % 4 === 0 && Math.abs(red - data[at + 2]) > 60 && data[at + 3] > 100);
  }, days);
  await checkLook(page, 'node');
  assert.deepEqual([await drawn(5), await drawn(3.5), await drawn(1)], [true, false, true]);
  await tab(page, 'Facts');
  await row(page, 'local.site.rack').waitFor();
  await checkLook(page, 'node-facts');
  await tab(page, 'Packages');
  await page.getByLabel('Search packages').fill('systemd');
  await row(page, 'libsystemd0').waitFor();
  assert.equal(await row(page, 'bash').count(), 0);
  await checkLook(page, 'node-packages');
  await tab(page, 'Processes');
  await row(page, 'p2p_admin').first().waitFor();
  await checkLook(page, 'node-processes');
  await tab(page, 'Jobs');
  await row(page, 'hostname').getByText('done').waitFor();
  await checkLook(page, 'node-jobs');
  await tab(page, 'Units');
  await row(page, 'shop.service').waitFor();
  assert.equal((await names(page))[0], 'backup.service');
  await checkLook(page, 'node-units');
  await row(page, 'shop.service').getByRole('link', { name: 'journal' }).click();
  await line(page, 'shop: <b>cannot</b> reach').waitFor();
  await checkLook(page, 'node-journal');
  await page.go('nodes/coordinator-8001/jobs');
  await page.getByText('No jobs have been run yet.').waitFor();
});

test('a machine that is off has its last facts, and says what it cannot show', async () => {
  const page = admin;
  await page.go('nodes/web-2');
  await page.getByText('These are its last known facts').waitFor();
  await region(page, 'History').getByText('while the machine is off').waitFor();
  await checkLook(page, 'node-off');
  for (const name of ['Processes', 'Units', 'Journal', 'Shell']) {
    await tab(page, name);
    await page.locator('.tabs [aria-current]', { hasText: name }).waitFor();
    await page.getByText('while the machine is off').waitFor();
  }
});

test('the logs page merges the journals, and names the machine that is off', async () => {
  const page = admin;
  await page.go('logs');
  await tab(page, 'Machine logs');
  await page.getByLabel('Unit').fill('shop');
  await Promise.all([page.waitForResponse(/unit=shop&priority=err/), page.getByLabel('Priority').selectOption('err')]);
  await page.locator('.line').nth(2).waitFor({ state: 'detached' });
  await line(page, /web-1 err .*reach the database/).waitFor();
  await line(page, /coordinator-8001 err .*reach the database/).waitFor();
  await page.getByText('No data from web-2: the machine is off').waitFor();
  assert.equal(await page.locator('.line').count(), 2);
  await checkLook(page, 'logs');
});

test('rules are added after a look at their machines and warnings', async () => {
  const page = admin;
  await page.go('access');
  const form = page.getByRole('form', { name: 'Add rule' });
  const propose = async (action, fields) => {
    await form.getByLabel('User').selectOption('eve');
    await form.getByLabel('Action').selectOption(action);
    for (const [name, value] of Object.entries({ Labels: 'team=shop', ...fields })) await form.getByRole('textbox', { name }).fill(value);
    await button(form, 'Add rule').click();
    await page.getByRole('dialog').getByText('Node: web-1').waitFor();
  };
  await propose('deploy', { Service: 'shop' });
  await page.getByRole('dialog').getByRole('alert').getByText('root').first().waitFor();
  await checkLook(page, 'rule-warning');
  await confirm(page, 'Add rule');
  for (const [action, fields] of [['unit', { Unit: 'shop' }], ['logs', {}], ['shell', { Account: 'postgres' }], ['run', { Account: 'postgres' }], ['runbook', { Runbook: 'mark', 'Expires after': '30d' }]]) {
    await propose(action, fields);
    await confirm(page, 'Add rule');
  }
  await row(page, 'deploy:shop').getByText('root').waitFor();
  await row(page, 'deploy:shop').getByText('machines with the label team=shop').waitFor();
  await checkLook(page, 'access');
  await button(row(page, 'deploy:shop'), 'Remove').click();
  await confirm(page, 'Remove rule');
  await row(page, 'deploy:shop').waitFor({ state: 'detached' });
  await button(page, 'Add a machine').click();
  await page.getByText('--coord 10.77.0.1:8001').waitFor(); // not the port of `p2p_admin ui`
});

test('a viewer restarts the unit of her rule, while an administrator follows its journal', async () => {
  await admin.go('logs?source=journal&label=team=shop&unit=shop&text=ready&follow=1');
  await line(admin, 'shop is ready').waitFor();
  const page = (eve = await logIn(eveLink));
  await region(page, 'Your rules').waitFor();
  await checkLook(page, 'rule-overview');
  await page.getByRole('link', { name: 'unit:shop' }).click();
  await row(page, 'web-1').getByText('active').waitFor();
  await page.locator('#nodes').fill('*');
  await page.getByText('Your rules do not allow this on: coordinator-8001, web-2').waitFor();
  assert.equal(await button(page, 'Restart').isDisabled(), true);
  await page.locator('#nodes').fill('');
  await checkLook(page, 'rule-unit');
  await button(page, 'Restart').click();
  await confirm(page, 'Restart');
  await line(admin, 'shop is ready').nth(1).waitFor();
  await page.go('units/backup.service');
  await page.getByText('Viewing this unit requires').waitFor();
});

test('she runs a runbook on the machines of a rule that expires', async () => {
  const page = eve;
  await page.go('');
  await page.getByRole('listitem').filter({ hasText: 'until' }).getByRole('link', { name: 'runbook:mark' }).click();
  await page.getByText('Your rules cover only some').waitFor();
  await page.getByLabel('must match').fill('eve');
  await checkLook(page, 'rule-runbook');
  await button(page, 'Show the plan').click();
  await confirm(page, 'Run on 1 node');
  await line(page, 'web-1 | root for eve').waitFor();
});

test('she uses her other rules, and is told what they do not cover', async () => {
  const page = eve;
  await page.go('logs');
  await line(page, 'web-1').first().waitFor();
  assert.equal(await page.locator('.line a', { hasText: 'coordinator-8001' }).count(), 0);
  await page.go('jobs');
  await row(page, 'unit restart shop').waitFor();
  assert.equal(await row(page, 'hostname').count(), 0, 'the job of the administrator');
  await page.go('run');
  await page.getByLabel('Command', { exact: true }).fill('whoami');
  await button(page, 'Run on 1 node').click();
  await line(page, 'web-1 | postgres').waitFor();
  await page.go('nodes/web-1/shell');
  await button(page, 'Open shell').click();
  await page.getByText('Connected.').waitFor();
  await page.keyboard.type('whoami >~/from-shell; exit 4\n');
  await page.getByText('The shell exited with status 4.').waitFor();
  for (const [part, text] of [['shell', 'Opening a shell requires'], ['journal', 'Reading machine logs requires'], ['processes', 'Viewing processes requires']]) {
    await page.go(`nodes/coordinator-8001/${part}`);
    await page.getByText(text).waitFor();
  }
  await admin.go('nodes/web-1/shell');
  await button(admin, 'Open shell').waitFor();
  await checkLook(admin, 'node-shell');
  assert.deepEqual([...admin.troubles, ...eve.troubles], []);
});
