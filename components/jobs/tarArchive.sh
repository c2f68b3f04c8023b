# shellcheck shell=sh
# Writes a tar archive in an image that has no tar. No marker file is read or written.

# Prints an uncompressed archive of the given files and folders in GNU's format, as BusyBox's tar does. No name may contain
# a line break, and the files must be text, which step file-copy has checked for the entries of a file storage. The exception are the
# files of PebbleDB, which are few enough to start a process for each.
print_tar_archive() {
  find "$@" '(' -type d -o -type f ')' -exec stat -c '%A %a %u %g %s %Y %n' '{}' + | LC_ALL=C awk '
    function zeros(count) { return substr(ZEROS, 1, count) }
    function padding(size) { return zeros((512 - size % 512) % 512) }
    # An id that needs more than seven octal digits, as on OpenShift, is written as 0.
    function owner(id) { return sprintf("%07o", id < 2097152 ? id : 0) NUL }
    function header(name, type, size,    fields, text, sum, at) {
      name = substr(name, 1, 100)
      fields = sprintf("%07d", $2) NUL owner($3) owner($4) sprintf("%011o", size) NUL sprintf("%011o", $6) NUL
      # The checksum counts its own field as eight spaces.
      text = name fields "        " type MAGIC
      for (at = length(text); at > 0; at--) sum += CODE[substr(text, at, 1)]
      printf "%s", name zeros(100 - length(name)) fields sprintf("%06o", sum) NUL " " type zeros(100) MAGIC zeros(248)
    }
    BEGIN {
      MAGIC = "ustar  "
      NUL = sprintf("%c", 0)
      for (n = 0; n < 1024; n++) ZEROS = ZEROS NUL
      for (n = 1; n < 256; n++) CODE[sprintf("%c", n)] = n
    }
    {
      path = substr($0, length($1 $2 $3 $4 $5 $6) + 7)
      is_folder = $1 ~ /^d/
      if (is_folder) path = path "/"
      if (length(path) >= 100) {
        header("././@LongLink", "L", length(path) + 1)
        printf "%s", path NUL padding(length(path) + 1)
      }
      size = is_folder ? 0 : $5
      header(path, is_folder ? 5 : 0, size)
      is_binary = (!is_folder && path ~ /^backup\/(MANIFEST-[0-9]+|[0-9]+[.](sst|log))$/)
      if (is_binary) { fflush(); if (system("cat " path) != 0) exit 1 }
      for (left = is_binary ? 0 : size; left > 0; left -= length(line) + 1) {
        if ((getline line < path) <= 0) exit 1
        printf "%s%s", line, (left > length(line) ? "\n" : "")
      }
      close(path)
      printf "%s", padding(size)
    }
    END { printf "%s", ZEROS }'
}
