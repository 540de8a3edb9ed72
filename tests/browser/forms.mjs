// What is typed into a form arrives unchanged. dashboard_test.py starts the nodes.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { button, checkLook, close, open, row } from './page.mjs';

const long = '9223372036854775807';
const result = (page, text) => page.getByLabel('Result', { exact: true }).getByText(text, { exact: true }).waitFor();

test('numbers arrive as they were typed, and what is no number is not sent', async () => {
  const page = await open('services/prices/change');
  const rate = page.getByLabel(/^rate/);
  for (const typed of ['0.05', '-0.5', '1e-07', '10.01']) {
    await rate.clear();
    await rate.pressSequentially(typed);
    await button(page, 'Call').click();
    await result(page, `${typed} 0 None`);
  }
  for (const [label, typed] of [[/^rate/, '0,05'], [/^rate/, '1e999'], [/^serial/, '1.5'], [/^more/, '{"a":1e999}']]) {
    await page.getByLabel(label).fill(typed);
    assert.equal(await page.getByLabel(label).evaluate((input) => input.checkValidity()), false, typed);
  }
  await close(page);
});

test('64-bit integers survive in calls, results, commands, the history and broadcasts', async () => {
  const page = await open('services/prices/change', { permissions: ['clipboard-read', 'clipboard-write'] });
  const more = `{"ids":[-${long},"\\"${long}"]}`;
  const got = `0 ${long} {'ids': [-${long}, '"${long}']}`;
  await page.getByLabel(/^serial/).pressSequentially(long);
  await page.getByLabel(/^more/).fill(more);
  await button(page, 'Call').click();
  await result(page, got);
  await result(page, long);
  await page.getByText(`serial=${long} 'more:=${more}'`).waitFor();
  for (const name of ['Copy as curl', 'Copy as Python']) {
    await button(page, name).click();
    assert.equal((await page.evaluate(() => navigator.clipboard.readText())).split(long).length, 4);
  }
  await page.reload();
  await button(page, 'Reuse').click();
  assert.equal(await page.getByLabel(/^serial/).inputValue(), long);
  await page.getByRole('link', { name: 'Call on many nodes' }).click();
  await button(page, 'Call on 2 nodes').click();
  await row(page, process.env.P2P_WORKER).getByText(`"serial":${long}`).waitFor();
  await result(page, got);
  await close(page);
});

test('secrets are sent, but shown only on request', async () => {
  for (const path of ['services/prices/unlock', 'broadcast?method=prices/unlock']) {
    const page = await open(path);
    for (const name of ['phrase', 'password']) {
      await page.getByLabel(name).fill('hidden');
      assert.equal(await page.getByLabel(name).getAttribute('type'), 'password');
    }
    await page.locator('button.primary').click();
    await result(page, 'opened');
    assert.doesNotMatch(await page.locator('main').innerText(), /hidden/);
    await checkLook(page, 'secrets');
    await page.getByLabel('Show secrets').check();
    await page.getByText('phrase=hidden password=hidden').waitFor();
    await close(page);
  }
});

test("a form on a service's page runs its handler, and cannot post", async () => {
  const page = await open('pages/prices');
  const frame = page.frameLocator('iframe');
  await button(frame, 'Save').click();
  await frame.getByText(long).waitFor();
  const refused = page.waitForEvent('console', (message) => message.text().includes("form-action 'none'"));
  await button(frame, 'Post').click({ noWaitAfter: true });
  await refused;
  await page.context().close();
});

test("a service's page offers downloads, and still has no access to the session", async () => {
  const page = await open('pages/prices');
  const frame = page.frameLocator('iframe');
  await frame.getByRole('link', { name: 'Blob' }).waitFor(); // the scripts have run
  for (const [name, file, content] of [['Blob', 'blob.csv', 'a,b'], ['Data', 'data.csv', 'c,d'], ['File', 'list.txt', 'e,f'], ['Renamed', "Zoë's list.txt", 'e,f']]) {
    const [download] = await Promise.all([page.waitForEvent('download'), frame.getByRole('link', { name }).click()]);
    assert.deepEqual([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')], [file, content]);
  }
  const attempts = await frame.locator('body').evaluate(async () => {
    const all = [() => document.cookie, () => localStorage.length, () => parent.document.title, () => fetch('/auth/session', { mode: 'no-cors' })];
    return (await Promise.allSettled(all.map(async (attempt) => attempt()))).map(({ status }) => status);
  });
  assert.deepEqual(attempts, Array(4).fill('rejected'));
  const [response] = await Promise.all([page.waitForResponse(/auth\/session\?download/), frame.getByRole('link', { name: 'Session' }).click()]);
  assert.ok([401, 403].includes(response.status()), response.statusText());
  await page.context().close();
});
