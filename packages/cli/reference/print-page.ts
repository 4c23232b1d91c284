/** Prints the page of docs/reference that the argument names, for `npm run fix` and `tidy`. */
const PAGES = {
  commands: async () => (await import("./commands-page.ts")).commandsPage(),
  memory: async () => (await import("./memory-page.ts")).memoryPage(),
  routes: async () => (await import("./routes-page.ts")).routesPage(),
};
process.stdout.write(await PAGES[process.argv[2] as keyof typeof PAGES]());

export {};
