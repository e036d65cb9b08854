interface CloudflareEnv extends Env {}
