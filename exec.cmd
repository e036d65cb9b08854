@rem The scripts of package.json begin with "exec", because dash would not pass signals on otherwise.
@rem cmd.exe has no such command, and runs this file in its place.
@%*
