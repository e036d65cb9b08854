export default defineEventHandler(async (event) => loadLunch(synodFor(event)));
