/** The size of a Durable Object's database in bytes, without free pages. */
export const databaseBytes = ({ sql }: DurableObjectStorage): number => sql.databaseSize;
