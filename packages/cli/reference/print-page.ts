/** Prints the page of docs/reference that the argument names, for `npm run fix` and `tidy`. */
const page =
  process.argv[2] === "commands"
    ? (await import("./commands-page.ts")).commandsPage
    : (await import("./routes-page.ts")).routesPage;
process.stdout.write(await page());

export {};
