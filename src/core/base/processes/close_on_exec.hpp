// Keeps a child process from inheriting descriptors.
#pragma once

#include <charconv>
#include <cstring>

#include <dirent.h>
#include <fcntl.h>
#include <linux/close_range.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace p2p {

/// Makes exec close `first` and all higher descriptors. Does not allocate, so it may run between fork and exec.
[[nodiscard]] inline bool close_on_exec_from(int first) {
  if (::syscall(__NR_close_range, first, ~0U, CLOSE_RANGE_CLOEXEC) == 0) return true;
  const int folder = ::open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);  // for Linux before 5.11
  alignas(dirent64) char entries[4096];
  long size = 0;
  while ((size = ::syscall(SYS_getdents64, folder, entries, sizeof entries)) > 0)
    for (long at = 0; at < size;) {
      const auto* entry = reinterpret_cast<const dirent64*>(entries + at);
      int fd = -1;
      std::from_chars(entry->d_name, entry->d_name + std::strlen(entry->d_name), fd);
      if (fd >= first && ::fcntl(fd, F_SETFD, FD_CLOEXEC) != 0) return false;
      at += entry->d_reclen;
    }
  return size == 0;
}

}  // namespace p2p
