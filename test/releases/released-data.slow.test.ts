/** The data and backups of the releases that `released-data.test.ts` leaves out. */
import { oldestAndLatest, released } from "./recorded/versions.ts";
import { testStoredData } from "./stored-data.ts";

testStoredData(released.filter((version) => !oldestAndLatest(released).includes(version)));
