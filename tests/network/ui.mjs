// The steps of ui_test.py in Chromium, which accepts no unknown certificates. It prints a line after each step, and
// continues when it reads one.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

const [link, executablePath, tools, file] = process.argv.slice(2);
const { chromium } = createRequire(`${tools}/`)('playwright-core');
const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const report = (step) => (console.log(step), input.next());
const base = new URL(link).origin;

const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-background-networking'] });
try {
  const page = await browser.newPage({ locale: 'en-GB' });
  page.setDefaultTimeout(90_000); // for a busy machine
  await page.goto(`data:text/html,<a href="${link}">a link on another site</a>`);
  await page.getByRole('link').click();
  await page.waitForURL(/\/ui\//);
  await page.goto(`${base}/ui/#/nodes`);
  await page.getByRole('row').filter({ hasText: 'web2' }).first().waitFor();
  const session = await page.evaluate(() => fetch('/auth/session').then((response) => response.json()));
  assert.deepEqual([session.subject, session.network_mode], ['ann', true]);

  await page.goto(`${base}/ui/#/shell/web2`);
  await page.getByRole('button', { name: 'Open shell', exact: true }).click();
  await page.getByText('Connected.').waitFor();
  await page.keyboard.insertText(`seq 50000; hostname > ${file}; echo done$?`);
  await page.keyboard.press('Enter');
  await page.locator('.xterm-rows').getByText('done0').first().waitFor();

  await page.evaluate(() => new Promise((opened) => {
    const events = new EventSource('/events?topics=nodes');
    window.nextEvent = new Promise((received) => events.addEventListener('node', ({ data }) => data.includes('"left"') && received(data)));
    events.onopen = () => opened();
  }));
  await report('listening');
  assert.match(await page.evaluate(() => window.nextEvent), /web2/);
  await report('received');

  // The user was removed, and the command has exited.
  await page.getByRole('dialog', { name: 'Log in' }).waitFor();
  assert.doesNotMatch(await page.locator('body').textContent(), /web2|done0/);
} finally {
  await browser.close();
}
process.exit(0);
