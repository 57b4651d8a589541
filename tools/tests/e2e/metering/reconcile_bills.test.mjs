// `tollgate reconcile --bill` takes a CSV as spreadsheets and consoles save it, or says why it cannot.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { openReportingWorld, reconcile } from "../support/reporting_provider.mjs";

const more = () => `  - name: cloud
    kind: openai_compatible
    base_url: "PROVIDER/openai/v1/"
    credentials: [{ name: prod, api_key: org-proj_prod, models: [one] }, { name: lab, api_key: org-proj_lab, models: [two] }]
  - { name: google, kind: gemini, base_url: "PROVIDER/google", credentials: [{ api_key: k }] }
models:
  - { id: one, provider: cloud, upstream_model: gpt-4o, price: { input: 0, output: 100000 } }
  - { id: two, provider: cloud, upstream_model: gpt-4o, price: { input: 0, output: 100000 } }
`;

async function open(build) {
  const world = await openReportingWorld(build, (_, provider) => more().replaceAll("PROVIDER", provider));
  world.bill = (content, ...args) => {
    const file = path.join(world.dataDir, "bill.csv");
    fs.writeFileSync(file, content);
    return reconcile(world, ["--provider", "cloud", "--bill", file, ...args]);
  };
  return world;
}

const lines = (...rows) => `${rows.join("\n")}\n`;
const PLAIN = lines("day,usd", "2026-01-12,1234.5", "2026-01-13,-0.25");
const utf16 = (text) => Buffer.from(`\ufeff${text}`, "utf16le");
const ansi = (text) => Buffer.from(text.replaceAll("€", "\x80"), "latin1"); // Excel's plain "CSV" on Windows
const dated = (first, second) => lines("day;usd", `${first};1234.5`, `${second};-0.25`);
const priced = (first, second) => lines("day;usd", `2026-01-12;${first}`, `2026-01-13;${second}`);

// In a row of an export, DAY and $USD stand for its figures, and 9 for an amount that was not billed.
const exported = (header, row, days = ["2026-01-12", "2026-01-13"]) =>
  lines(header, ...["1234.5", "-0.25"].map((usd, i) => row.replaceAll("DAY", days[i]).replace("$USD", usd)));
const AMERICAN = ["01/12/2026", "01/13/2026"];
const CUR_ROW = "2026-01-01T00:00:00Z,Usage,DAYT03:00:00Z,DAYT04:00:00Z,9,USD,9,$USD,9,9,9,9,9";
const AZURE_EA = (cost) =>
  `BillingPeriodStartDate,BillingPeriodEndDate,Date,MeterCategory,Quantity,EffectivePrice,${cost},BillingCurrency,CostCenter,ChargeType,CostAllocationRuleName`;
const AZURE_EA_ROW = "01/01/2026,01/31/2026,DAY,Foundry Models,9,9,$USD,USD,4100,Usage,rule 1";
const GOOGLE = (days) =>
  lines(
    "Date,Service description,Service ID,List cost ($),Cost ($),Savings programs ($),Other savings ($),Unrounded subtotal ($),Subtotal ($)",
    `${days[0]},Vertex AI,C7E2-9256-1C43,1400.00,1300.00,0.00,-65.50,1234.500100,1234.50`,
    `${days[1]},Gemini API,AEFD-7695-64FA,9.00,9.00,0.00,-9.25,-0.250000,-0.25`,
  );
const EXPORTS = [
  exported(
    "usage_date_utc,model,workspace,token_type,cost_usd,list_price_usd,cost_type",
    "DAY,Claude Opus 4.6,Default,output,$USD,9,token",
  ),
  exported(
    "bill/BillingPeriodStartDate,lineItem/LineItemType,lineItem/UsageStartDate,lineItem/UsageEndDate,lineItem/UsageAmount,lineItem/CurrencyCode,lineItem/UnblendedRate,lineItem/UnblendedCost,lineItem/BlendedCost,lineItem/NetUnblendedCost,pricing/publicOnDemandCost,reservation/TotalReservedUnits,discount/TotalDiscount",
    CUR_ROW,
  ),
  exported(
    "bill_billing_period_start_date,line_item_line_item_type,line_item_usage_start_date,line_item_usage_end_date,line_item_usage_amount,line_item_currency_code,line_item_unblended_rate,line_item_unblended_cost,line_item_blended_cost,line_item_net_unblended_cost,pricing_public_on_demand_cost,reservation_total_reserved_units,discount_total_discount",
    CUR_ROW,
  ),
  exported(
    "BilledCost,BillingCurrency,BillingPeriodStart,ChargeCategory,ChargeClass,ChargeFrequency,ChargePeriodEnd,ChargePeriodStart,ContractedCost,EffectiveCost,ListCost,x_EffectiveCostInUsd",
    "$USD,USD,2026-01-01 00:00:00,Usage,NULL,Usage-Based,DAY 23:00:00,DAY 22:00:00,9,9,9,9",
  ),
  exported(
    "billingPeriodEndDate,servicePeriodStartDate,date,meterCategory,chargeType,billingCurrency,pricingCurrency,costInBillingCurrency,costInPricingCurrency,costInUsd,paygCostInBillingCurrency,paygCostInUsd,costAllocationRuleName",
    "01/31/2026,01/01/2026,DAY,Foundry Models,Usage,EUR,USD,9,9,$USD,9,9,",
    AMERICAN,
  ),
  exported(AZURE_EA("Cost"), AZURE_EA_ROW, AMERICAN),
  exported(AZURE_EA("CostInBillingCurrency"), AZURE_EA_ROW, AMERICAN),
  GOOGLE(["2026-01-12", "2026-01-13"]) +
    lines(
      ",,,,,,Subtotal,1234.250100,1234.25",
      ",,,,,,Tax,234.507500,234.51",
      ",,,,,,Filtered total,1468.757600,1468.76",
    ),
];

// Each has 1,234.50 USD on 12 January 2026, and a credit of 0.25 on the next day. Options follow the file.
const READ = [
  [PLAIN],
  ...EXPORTS.flatMap((content) => [[content], [content.toUpperCase()]]),
  [lines("day,cost,charge class", "2026-01-12,1234.5,a", "2026-01-13,-0.25,")],
  [dated("2026-01-12T00:00+01:00", "2026-01-13T00:00+01:00"), "--time-zone=Europe/Berlin"],
  [dated("2026-01-13T07:59:00Z", "1768291260"), "--time-zone=America/Los_Angeles"],
  [`\ufeff${PLAIN.replaceAll("\n", "\r\n")}`],
  [PLAIN.replaceAll("\n", "\r").trimEnd()],
  [PLAIN.replaceAll(",", "\t")],
  [ansi(lines("Coût", "Date;Libellé;USD", "2026-01-12;Modèle;1234,50", "2026-01-13;Crédit;-0,25", "Créé à la main"))],
  [ansi(lines("Tag;Größe;Kosten", "2026-01-12;groß;1234,50", "2026-01-13;mäßig;-0,25"))],
  [`sep=|\n${PLAIN.replaceAll(",", "|")}`],
  [`Costs of "Acme",January\nAccount,1234\nTotal due,1234.25\n,\n\n${PLAIN.replaceAll("\n", ",\n,,\n")}Made by hand\n`],
  [`${PLAIN}Total,"$1,234.25"\n`],
  [`${PLAIN},1234.25\n`],
  [lines("day,what,usd", "2026-01-12,a,1234.5", "2026-01-12,Total,1234.5", "2026-01-13,b,-0.25", ",Total,1234.25")],
  [lines("day,usd", "2026-01-13,-0.25", "2026-01-12,1000", "day,usd", "2026-01-12,234.5", "2026-01-13,")],
  [lines("note,day,usd", '"a, ""b""\nc",2026-01-12,"1,234.50"', ",2026-01-13,($0.25)")],
  [lines("Service,Claude($),Total costs($)", "Service total,1,1234.25", "2026-01-12,1,1234.5", "2026-01-13,,-0.25")],
  [lines("UsageDate,Cost,CostUSD,Currency", "20260112,1100,1234.5,EUR", "20260113,-0.2,-0.25,EUR")],
  [
    lines(
      "BillingPeriodStart,ChargePeriodStart,ChargePeriodEnd,BilledCost,EffectiveCost,BillingCurrency",
      "2026-01-01T00:00:00Z,2026-01-12T00:00:00Z,2026-01-13T00:00:00Z,1234.5,1,USD",
      "2026-01-01T00:00:00Z,2026-01-13T00:00:00Z,2026-01-14T00:00:00Z,-0.25,1,USD",
    ),
  ],
  [lines("a,b,c", "2026-01-12,2026-03-01,1234.5", "2026-01-13,2026-03-01,-0.25"), "--day-column=a", "--usd-column=c"],
  [
    lines(
      "Date,Service description,Cost ($),Other savings ($),Unrounded subtotal ($),Subtotal ($)",
      "2026-01-12,Vertex AI,1234.50,0.00,1234.500000,1234.50",
      "2026-01-13,Vertex AI,0.00,-0.25,-0.250000,-0.25",
      ",,,Subtotal,1234.250000,1234.25",
      ",,,Tax,0.000000,0.00",
      ",,,Filtered total,1234.250000,1234.25",
    ),
  ],
  [
    lines(
      "billingPeriodStartDate,date,costInBillingCurrency,costInUsd,billingCurrency,tags",
      '01/01/2026,01/12/2026,1100,1234.49999999999999999,EUR,"{""a"": ""b""}"',
      "01/01/2026,01/12/2026,0,1.234567890123456789E-17,EUR,",
      "01/01/2026,01/13/2026,-0.2,-0.25,EUR,",
    ),
  ],
  [lines("Tag;Kosten", "12.01.2026 00:00;1.234,50 $", "13.01.2026 00:00;-0,25 $", "Ergebnis;1.234,25 $")],
  [lines("Tag;Kosten", "12.01.2026;1234,5", "13.01.2026;-0,25", "Gesamtsumme;1234,25")],
  [lines("Jour;Coût", "12/01/2026;1\u202f234,50 $US", "13/01/2026;-0,25 $ US", "Somme;1\u202f234,25 $US")],
  [dated("12-janv-26", "13 janv. 2026")],
  [dated("12. Januar 2026", "13. Jan 26")],
  [dated("12.01.2026", "13.01.2026")],
  [dated("1/12/2026 11:59:59 PM", "1/13/2026 12:00 AM")],
  [dated("Jan 12, 2026", "13 January 2026")],
  [dated("12-Jan-26", "13-Jan-26")],
  [dated("2026/1/12 23:30 UTC", "2026-01-12T16:30:00.5-08:00")],
  [dated("1768176000", "1768262400000")],
  [priced("1.234,50", "0,25-")],
  [priced("1.2345E+03", "-2.5e-1")],
  [priced("USD 1’234.50", "−US$.25")],
  [priced("1234,5", "0,25 CR")],
];

const REFUSED = [
  [dated("01/02/2026", "01/03/2026"), /line 2: "01\/02\/2026" is ambiguous.*--date-order dmy or --date-order mdy/],
  [dated("13/01/2026", "01/14/2026"), /line 3: "01\/14\/2026" differs from line 2 in the order of day/],
  [dated("13/01/2026", "14/01/2026"), /line 2: .* does not fit --date-order mdy/, "--date-order=mdy"],
  [dated("2026-02-30", "2026-01-13"), /line 2: "2026-02-30" in the column "day" is no day/],
  [dated("2026-01", "2026-02"), /line 2: "2026-01" .* is no day/],
  [dated("46034", "46035"), /line 2: "46034" .* is a number.*format the column as dates/],
  [lines("Service,Total costs($)", "Service total,1", "46034,1"), /line 1: no column .*formatted as dates/],
  [dated("2026-01-12 10:00 PST", "2026-01-13"), /line 2: .* is no day/],
  [dated("2026-01-12T00:00+01:00", "2026-01-13T00:00+01:00"), /line 2: .*another time zone/],
  [dated("2026-01-01", "2026-02-01"), /line 2: each row is of a month's first day.*by the day/],
  [
    lines("Usage start date,Usage end date,Cost ($)", "2026-01-01,2026-01-30,1", "2026-01-02,2026-01-31,1"),
    /line 2: most rows are of several days.*by the day/,
  ],
  [dated("2026-01-12", "2062-01-13"), /wrong year/],
  [priced("12", "1.234"), /line 3: "1.234" is ambiguous.*--decimal-mark point or --decimal-mark comma/],
  [priced("1.5", "1,5"), /line 3: "1,5" differs from line 2 in the decimal mark/],
  [priced("1,23,4.5", "1"), /line 2: .* is no amount/],
  [priced("1", "#REF!\x1b[2J"), /line 3: "#REF!\?\[2J" .* is no amount/],
  [priced("--1", "1"), /line 2: .* is no amount/],
  [priced("3e9", "3e9"), /line 3: the amounts are too large/],
  [priced("1", "12 €"), /line 3: "12 €" is in another currency/],
  [priced("CA$12", "1"), /line 2: .* another currency/],
  [PLAIN.replace("usd", "Cost (EUR)"), /line 1: .* another currency/],
  [PLAIN.replace("usd", "usd_cents"), /line 1: .* another currency or unit/],
  [`Currency,GBP\n${PLAIN.replace("usd", "cost")}`, /line 1: "GBP" names another currency/],
  [lines("day,cost,currency", "2026-01-12,1,usd", "2026-01-13,1,THB"), /line 3: the currency is "THB"/],
  [lines("day,cost,amount", "2026-01-12,1,2"), /line 1: several columns .*--usd-column with one of "cost", "amount"/],
  [lines("day,tokens", "2026-01-12,1"), /no header names a column of amounts/],
  [PLAIN, /line 1: no column may have the days/, "--day-column=when"],
  [`${PLAIN}Total,2000\n`, /line 4: .*total of 2000 USD, but the rows add up to 1234.25/],
  [`${PLAIN},19\n`, /line 4: .*give it a day/],
  [`${PLAIN}Support,19\n`, /line 4: "Support" .* is no day/],
  [lines("day,subtotal,total", "2026-01-12,1,2"), /line 1: several columns/],
  [lines("day,cost,amount,charge class", "2026-01-12,N/A,2,a", "2026-01-13,1,2,b"), /one of "cost", "amount"\)/],
  [PLAIN, /--time-zone cannot be "Mars\/Base"/, "--time-zone=Mars/Base"],
  [dated("1768176000", "1768262400"), /another time zone than Asia\/Tokyo/, "--time-zone=Asia/Tokyo"],
  [`${PLAIN}2026-01-14,1,234.50\n`, /line 4: the header has 2 cells, and this row 3/],
  [`${PLAIN}2026-01-14;1.5\n`, /line 4: the header has 2 cells, and this row 1/],
  [`${PLAIN}\n"2026-01-14,1\n2026-01-15,1\n`, /line 5: a quote/],
  ["day,usd\n", /line 1: no row follows/],
  ["", /it is empty/],
  ["PK\x03\x04\0\0", /workbook/],
  [utf16(PLAIN.replaceAll(",", "\t")), /UTF-16.*"CSV UTF-8"/],
  [utf16(PLAIN).swap16(), /UTF-16.*"CSV UTF-8"/],
  [ansi(priced("1", "1\xa0234,50")), /line 3: .* is not in UTF-8.*"CSV UTF-8"/],
  [ansi(priced("1", "12 €")), /line 3: .* is not in UTF-8/],
  [ansi(dated("12. März 2026", "13. März 2026")), /line 2: .* is not in UTF-8/],
  [ansi(PLAIN.replace("usd", "Cost (€)")), /line 1: .* is not in UTF-8/],
  [ansi(PLAIN.replace("usd", "Coût")), /line 1: .* is not in UTF-8/],
  [ansi(`Amounts in £\n${PLAIN.replace("usd", "cost")}`), /line 1: .* is not in UTF-8/],
  [ansi(lines("day,cost,unit", "2026-01-12,1,€")), /line 2: .* is not in UTF-8/],
  [ansi(lines("day,cost,currency", "2026-01-12,1,US¢")), /line 2: .* is not in UTF-8/],
];

const usdOf = ({ days }) => days.map(({ day, provider_usd }) => [day, provider_usd]);

const tests = {
  async "a bill is compared with the receipts of its provider or credential, over its own days"(world) {
    for (const day of ["2031-01-01", "2031-01-02", "2031-01-03", "2031-01-04"]) {
      await world.goTo(day);
      for (const model of ["one", "one", "two"]) await world.call(model); // each has 70 tokens of output, for 7 USD
    }
    const billOf = (usd) => lines("day,usd", `2031-01-02,${usd}`, `2031-01-03,${usd}`);
    const whole = await world.bill(billOf(21), "--json");
    assert.deepEqual([whole.code, whole.json.receipts_usd, whole.json.since], [0, 42, "2031-01-02"], whole.stderr);
    assert.equal((await world.bill(billOf(14), "--credential", "prod")).code, 0);
    const other = await world.bill(billOf(14), "--credential", "lab");
    assert.equal(other.code, 1);
    assert.match(
      other.stdout,
      /columns are "day" and "usd"[^]*2031-01-02 +14 +7 +7 differs[^]*higher figure in the bill/,
    );
    assert.match((await world.bill(billOf(14), "--credential", "typo")).stdout, /No receipt .* credential "typo"/);
    assert.match((await world.bill(billOf(""))).stdout, /without an amount, which count as 0: 2, the first in line 2/);
    const gap = await world.bill(lines("day,usd", "2031-01-01,21", "2031-01-03,21"), "--json");
    assert.deepEqual([gap.code, gap.json.difference_usd], [1, 21]);
  },

  async "each way to save a bill gives the same days"(world) {
    const expected = [
      ["2026-01-12", 1234.5],
      ["2026-01-13", -0.25],
    ];
    for (const [content, ...args] of READ) {
      const { json, stderr } = await world.bill(content, "--json", ...args);
      assert.deepEqual(json && usdOf(json), expected, `${content}\n${stderr}`);
    }
  },

  async "a bill's days are those of its time zone, which for Google is California's"(world) {
    await world.goTo("2031-02-02"); // at noon in UTC, when it is the 3rd in Auckland
    await world.call("one");
    for (const [zone, day] of [
      ["Pacific/Auckland", "2031-02-03"],
      ["UTC", "2031-02-02"],
    ]) {
      const { code, json } = await world.bill(lines("day,usd", `${day},7`), "--json", "--time-zone", zone);
      assert.deepEqual([code, json.receipts_usd, json.time_zone], [0, 7, zone]);
    }
    const zoneOf = async (content, ...args) => {
      const file = path.join(world.dataDir, "google.csv");
      fs.writeFileSync(file, content);
      return (await reconcile(world, ["--provider", "google", "--bill", file, "--json", ...args])).json;
    };
    const { time_zone, notes } = await zoneOf(EXPORTS.at(-1));
    assert.deepEqual(
      [time_zone, notes[0]],
      ["America/Los_Angeles", "The bill's tax of 234.51 USD has no day, and is left out."],
    );
    assert.equal((await zoneOf(PLAIN, "--time-zone", "UTC")).time_zone, "UTC");
    assert.equal((await zoneOf(dated("2026-01-12 01:00 UTC", "2026-01-13 01:00 UTC"))).time_zone, "UTC");
  },

  async "Azure's billing period tells the order of a month's first days"(world) {
    const { json } = await world.bill(exported(AZURE_EA("Cost"), AZURE_EA_ROW, ["01/02/2026", "01/03/2026"]), "--json");
    assert.deepEqual([json.since, json.until], ["2026-01-02", "2026-01-03"]);
  },

  async "options settle what is ambiguous"(world) {
    for (const [order, mark, expected] of [
      ["dmy", "comma", ["2026-02-01", 1234]],
      ["mdy", "point", ["2026-01-02", 1.234]],
    ]) {
      const options = ["--json", "--date-order", order, "--decimal-mark", mark];
      assert.deepEqual(usdOf((await world.bill("day;usd\n01/02/2026;1.234", ...options)).json), [expected]);
    }
  },

  async "months may have their German or French names"(world) {
    const names = [
      "Januar Februar März April Mai Juni Juli August September Oktober November Dezember",
      "Jan Feb Mrz Apr Mai Jun Jul Aug Sep Okt Nov Dez",
      "janv. févr. mars avr. mai juin juil. août sept. oct. nov. déc.",
    ];
    for (const months of names.map((each) => each.split(" "))) {
      const rows = months.map((month, i) => `15-${month}-26;${i + 1}`);
      const { json, stderr } = await world.bill(lines("day;usd", ...rows), "--json");
      assert.deepEqual(
        json && usdOf(json).filter(([, usd]) => usd),
        months.map((_, i) => [`2026-${`${i + 1}`.padStart(2, "0")}-15`, i + 1]),
        stderr,
      );
    }
  },

  async "what has no single reading is refused, with its line and what to do"(world) {
    for (const [content, message, ...args] of REFUSED) {
      const { code, stdout, stderr } = await world.bill(content, ...args);
      assert.match(stderr, message, `${content}\n${stderr}`);
      assert.deepEqual([code, stdout, stderr.includes("(expected ")], [2, "", true], stderr);
    }
  },
};

export const suites = [{ name: "bills", open, tests }];
