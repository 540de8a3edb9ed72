// What the tests of the page share: a browser, and pages that fail the test when something is wrong with them.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before } from 'node:test';
import { chromium } from 'playwright-core';

const { P2P_URL, CHROMIUM, P2P_PICTURES: pictures, P2P_BUNDLE: bundle } = process.env;
export const base = P2P_URL;
export const axe = readFileSync(new URL(import.meta.resolve('axe-core')), 'utf8');
export let browser;

before(async () => {
  browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox', '--disable-background-networking'] });
});
after(() => browser.close());

/** With P2P_BUNDLE=FOLDER, such as web/dist, the browser gets that bundle, so that the program need not be built again. */
export async function replaceBundle(context) {
  if (bundle) await context.route(/\/ui\/(app\.js|app\.css|[\w-]+\.woff2)$/, (route) => route.fulfill({ path: `${bundle}/${route.request().url().split('/').pop()}` }));
}

/** A page that fails the test when it asks another host for something, or logs an error. */
async function visit(url, options) {
  const { origin } = new URL(url);
  const context = await browser.newContext({ locale: 'en-GB', viewport: { width: 1280, height: 900 }, ...options });
  context.setDefaultTimeout(Number(process.env.P2P_TIMEOUT_MS ?? 90_000)); // for a busy machine
  await replaceBundle(context);
  const page = await context.newPage();
  page.troubles = [];
  page.on('console', (message) => message.type() === 'error' && page.troubles.push(`${message.text()} ${message.location().url}`));
  page.on('pageerror', (error) => page.troubles.push(String(error)));
  page.on('request', (request) => /^https?:/.test(request.url()) && !request.url().startsWith(origin) && page.troubles.push(request.url()));
  page.go = (path) => page.goto(`${origin}/ui/#/${path}`);
  await page.goto(url);
  await page.locator('h1').waitFor();
  return page;
}

export const open = (path, options = {}) => visit(`${base}/ui/#/${path}`, options);
/** With the link that `p2p_admin ui` prints. */
export const logIn = (link) => visit(link, {});

export async function close(page) {
  assert.deepEqual(page.troubles, []);
  await page.context().close();
}

/** For a page on which the node has refused a change. The browser logs each refusal as an error. */
export function closeAfterRefusals(page) {
  page.troubles = page.troubles.filter((trouble) => !trouble.includes('status of 409'));
  return close(page);
}

/** What axe finds on the page as it is. */
export async function faultsOf(page) {
  await page.evaluate(axe); // as a script of its own the page's policy would forbid it
  const { violations } = await page.evaluate(() => axe.run());
  return violations.map(({ id, nodes }) => `${id}: ${nodes[0].html.slice(0, 200)}`);
}

/** A request with the session of the page. */
export const api = (page, method, path, body) =>
  page.evaluate(async ([path, options]) => (await fetch(path, options)).json(), [path, { method, headers: { 'Content-Type': 'application/json', 'X-P2P-CSRF': '1' }, body: JSON.stringify(body) }]);

/** On a page that requests nothing for which the new role would not suffice. */
export async function becomeOperator(page) {
  await page.go('run');
  await page.locator('#text').waitFor();
  await api(page, 'POST', '/auth/session', { role: 'operator' });
  await page.reload();
}

export const row = (page, name) => page.getByRole('row').filter({ hasText: name });

/** A machine's tile in the overview's picture. */
export const tile = (page, name) => page.locator('.tile').filter({ has: page.getByRole('link', { name, exact: true }) });

export const button = (place, name) => place.getByRole('button', { name, exact: true });

/** The page as it is fits a narrow and a wide window, and axe finds nothing. With P2P_PICTURES=FOLDER, both are saved there. */
export async function checkLook(page, name, { axe: usesAxe = true } = {}) {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))); // charts follow
    if (pictures) await page.screenshot({ path: `${pictures}/${name}-${width}.png`, fullPage: (await page.evaluate(() => document.body.scrollHeight)) < 3000 });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth), 0, `${name} is wider than ${width} pixels`);
  }
  if (usesAxe) assert.deepEqual(await faultsOf(page), []);
}

const looks = [
  { width: 1280, colorScheme: 'light', locale: 'en' },
  { width: 1280, colorScheme: 'dark', locale: 'en' },
  { width: 390, colorScheme: 'light', locale: 'ru' },
  { width: 390, colorScheme: 'dark', locale: 'en' },
];
/** Each look of these pages has a test: axe finds nothing, and nothing is wider than the screen. */
export function testLooks(test, paths) {
  for (const { width, ...look } of looks)
    test(`every page is accessible at ${width} pixels, ${look.colorScheme}, ${look.locale}`, async () => {
      const page = await open('', { viewport: { width, height: 800 }, ...look });
      const faults = [];
      for (const path of paths()) {
        await page.goto(`${base}/ui/#/${path}`);
        await page.locator('h1').waitFor();
        await page.waitForLoadState('load');
        await page.waitForTimeout(300); // for the lists of the page; a slow one is checked in part
        for (const fault of await faultsOf(page)) faults.push(`/${path}: ${fault}`);
        const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        if (overflow > 0) faults.push(`/${path} is ${overflow} pixels too wide`);
      }
      assert.deepEqual(faults, []);
      await close(page);
    });
}
