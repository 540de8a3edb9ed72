// The steps of sso_firefox_test.py.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import puppeteer from 'puppeteer-core';

const { P2P_URL: base, P2P_ISSUER: issuer, FIREFOX } = process.env;
const timeout = 120_000; // for a busy machine
// Puppeteer's profile turns off updates, telemetry and the other background requests.
const browser = await puppeteer.launch({ browser: 'firefox', executablePath: FIREFOX, acceptInsecureCerts: true, timeout, extraPrefsFirefox: { 'intl.accept_languages': 'en' } });
after(() => browser.close());

/** Waits across navigations, each of which fails a running script. */
async function waitForText(page, text) {
  let seen = '';
  for (const deadline = Date.now() + timeout; !seen.includes(text); await new Promise((resolve) => setTimeout(resolve, 100))) {
    assert.ok(Date.now() < deadline, `no "${text}" at ${page.url()}: ${seen}`);
    seen = await page.evaluate(() => document.body.innerText).catch(String);
  }
}

for (const conform of [true, false])
  test(`a login leads to the wanted page, and its key outlasts the cookie, with conformIdTokenClaims ${conform}`, async () => {
    assert.ok((await fetch(`${issuer}/control`, { method: 'POST', body: JSON.stringify({ conform }) })).ok);
    const context = await browser.createBrowserContext();
    const page = await context.newPage();
    page.setDefaultTimeout(timeout);
    await page.goto(`${base}/ui/#/access`);
    await page.locator('::-p-text(Use single sign-on)').click();
    await waitForText(page, 'Sign in');
    await page.type('input[name=login]', 'alice');
    await page.click('#sign-in');
    await waitForText(page, 'You are logged in as alice@example.com with the admin role. Your single sign-on ends at');
    assert.equal(await page.evaluate(() => location.href), `${base}/ui/#/access`);
    await waitForText(page, 'Firefox on Linux');

    const cookies = (await context.cookies()).filter(({ domain }) => domain === new URL(base).hostname);
    assert.deepEqual(cookies.map(({ sameSite }) => sameSite), ['Strict']);
    await context.deleteCookie(...cookies);
    await page.reload();
    await waitForText(page, 'alice@example.com (admin)');
    await context.close();
  });
