export default defineEventHandler(async (event) => proposeLunch(synodFor(event), await readFormData(event)));
