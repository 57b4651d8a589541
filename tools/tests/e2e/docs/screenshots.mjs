// Takes the pictures of docs/images. Those of the tutorial show the gateway after the tutorial's own commands.
//
// usage: node screenshots.mjs BUILD
import path from "node:path";
import { Tab, launch } from "../dashboard/browser.mjs";
import { DEMO_MASTER_KEY, runExamples, withMakeRun } from "./examples.mjs";
import { ROOT, read } from "./pages.mjs";
import { openWeek } from "../support/week.mjs";

const build = path.resolve(process.argv[2]);
const browser = await launch();

// `show` may resolve with the part of the page to take.
async function take(name, world, height, show) {
  const page = await browser.newPage({ viewport: { width: 1200, height }, reducedMotion: "reduce" });
  const part = await show(new Tab(page, world));
  await page.mouse.move(0, 0);
  await (part ?? page).screenshot({ path: path.join(ROOT, `docs/images/${name}.png`), animations: "disabled" });
  console.log(`docs/images/${name}.png`);
}

try {
  const week = await openWeek(build);
  await take("cost", week, 618, (tab) => tab.open("cost?by=model&range=7d")).finally(week.close);

  await withMakeRun(build, async (demo) => {
    const tutorialUpTo = (heading) => read("docs/tutorial.md").split(`\n## ${heading}\n`)[0];
    await runExamples(demo, "docs/tutorial.md", tutorialUpTo("Set a fallback"));
    await take("keys", demo, 490, (tab) => tab.open("keys", DEMO_MASTER_KEY));
    await take("receipt", demo, 586, async (tab) => {
      await tab.open("receipts", DEMO_MASTER_KEY);
      await tab.row("broken").getByRole("link").first().click();
      await tab.idle();
      return tab.top;
    });
  });
} finally {
  await browser.close();
}
