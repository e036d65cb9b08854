declare namespace App {
  interface Platform {
    env: Env;
  }
}
