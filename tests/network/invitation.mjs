// The steps of invitation_test.py in Chromium. With P2P_PICTURES=FOLDER, the login form is saved there.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createRequire } from 'node:module';

const given = JSON.parse(process.argv[2]);
const { chromium } = createRequire(`${given.tools}/`)('playwright-core');
let browser;
let page;

/** Starts the browser with the same profile and without its access token, as on the next day. */
async function restart() {
  await browser?.close();
  browser = await chromium.launchPersistentContext(given.profile, {
    executablePath: given.chromium, args: ['--no-sandbox', '--disable-background-networking'], ignoreHTTPSErrors: true, locale: 'en-GB',
  });
  browser.setDefaultTimeout(60_000); // for a busy machine
  await browser.clearCookies();
  page = await browser.newPage();
  await page.goto(`${given.coordinator}/ui/#/access`);
}

async function paste(text, into = page) {
  await into.getByLabel('Invitation or access token').fill(text);
  await into.getByRole('button', { name: 'Log in' }).click();
}
const refusal = (on = page) => on.getByRole('dialog').getByRole('alert').innerText();
const loggedIn = () => page.getByRole('link', { name: 'eve (operator)' }).waitFor();

/** Why another tab refuses the good invitation. `defect` runs before the page does. */
async function refusalAt(origin, defect = () => {}) {
  const tab = await browser.newPage();
  await tab.addInitScript(defect);
  await tab.goto(`${origin}/ui/`);
  await paste(given.invitation, tab);
  const text = await refusal(tab);
  await tab.close();
  return text;
}

/** What a script finds in the store of keys. */
const readKey = () => new Promise((resolve) => {
  const opening = indexedDB.open('p2p');
  opening.onsuccess = () => {
    const request = opening.result.transaction('keys').objectStore('keys').getAll();
    request.onsuccess = () => resolve(request.result.map(({ key }) => ({ extractable: key.extractable })));
  };
}).catch((error) => error.name);

try {
  await restart();
  for (const [text, expected] of [[given.join, /join token/], [given.second.slice(0, 25), /incomplete/], [given.expired, /expired/]]) {
    await paste(text);
    assert.match(await refusal(), expected);
  }
  if (process.env.P2P_PICTURES) await page.screenshot({ path: `${process.env.P2P_PICTURES}/log-in.png` });

  // None of these spends the invitation.
  assert.match(await refusalAt(given.worker), new RegExp(`is a worker[^]*Open ${given.coordinator}/ui/`));
  assert.match(await refusalAt(given.coordinator, () => Object.defineProperty(window, 'isSecureContext', { value: false })), /only over HTTPS/);
  assert.match(await refusalAt(given.coordinator, () => {
    IDBObjectStore.prototype.put = () => { throw new DOMException('full', 'QuotaExceededError'); };
  }), /cannot store a login key/);

  await paste(given.invitation);
  await loggedIn();
  assert.deepEqual(await page.evaluate(readKey), [{ extractable: false }]);

  await restart();
  await loggedIn();

  // A service's page cannot reach the key, even when it is opened outside its frame.
  const service = await browser.newPage();
  assert.equal((await service.goto(`${given.coordinator}/ui/services/hello/`)).status(), 200);
  assert.equal(await service.evaluate(readKey), 'SecurityError');
  await service.close();

  // The token expires while the page is open: the refused request is repeated.
  await browser.clearCookies();
  await Promise.all([
    page.waitForResponse((response) => response.url().includes('/traces') && response.ok()),
    page.getByRole('link', { name: 'Traces' }).click(),
  ]);

  await page.getByRole('link', { name: 'eve (operator)' }).click();
  // Logging out deletes the key even if the session came from a pasted token, so the page warns in that case too.
  await page.evaluate(() => localStorage.setItem('p2p.logged_in', 'yes'));
  await page.reload();
  await page.getByText('you will need a new invitation').waitFor();
  await page.getByRole('button', { name: 'Log out' }).click();
  await paste(given.invitation);
  assert.match(await refusal(), /used[^]*new invitation/);
  assert.deepEqual(await page.evaluate(readKey), []);
  await paste(given.second);
  await loggedIn();

  console.log('logged in');
  await once(process.stdin, 'data');
  assert.match(await refusal(), /no longer accepts/);
  assert.equal(await page.locator('main, nav').count(), 0, 'the page has cleared itself');
  await restart();
  assert.match(await refusal(), /no longer accepts/);
} finally {
  await browser?.close();
}
process.exit(0);
