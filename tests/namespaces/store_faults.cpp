// For LD_PRELOAD: the file $STORE_FAULT holds "sync|write COUNT kill|fail|stall". After COUNT such calls on the files of stores, each
// further one kills the process, fails with EIO, or waits until that file is gone. It first creates $STORE_FAULT.met.
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <sys/syscall.h>
#include <unistd.h>

namespace {

bool belongs_to_store(int fd) {
  std::error_code ignored;
  const std::string path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored);
  return (path.contains("/stores") || path.contains("/store-lineage") || path.contains("cluster.json")) &&
         !path.contains("snapshot");
}

bool fails(std::string_view call, int fd) {
  constexpr useconds_t pause = 10'000;
  const char* const file = ::secure_getenv("STORE_FAULT");
  std::string wanted, action;
  int count = 0;
  if (file == nullptr || !(std::ifstream(file) >> wanted >> count >> action) || wanted != call ||
      !belongs_to_store(fd))
    return false;
  if (count > 0) {
    std::fstream(file) << wanted << ' ' << count - 1 << ' ' << action << ' ';
    return false;
  }
  std::ofstream(std::string(file) + ".met").close();
  if (action == "kill") ::kill(::getpid(), SIGKILL);
  while (action == "stall" && ::access(file, F_OK) == 0) ::usleep(pause);
  errno = EIO;
  return action != "stall";
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int fsync(int fd) {
  return fails("sync", fd) ? -1 : static_cast<int>(::syscall(SYS_fsync, fd));
}
extern "C" [[gnu::visibility("default")]] int fdatasync(int fildes) {
  return fails("sync", fildes) ? -1 : static_cast<int>(::syscall(SYS_fdatasync, fildes));
}
extern "C" [[gnu::visibility("default")]] ssize_t pwrite64(int fd, const void* buf, size_t n,
                                                           off64_t offset) {
  return fails("write", fd) ? -1 : ::syscall(SYS_pwrite64, fd, buf, n, offset);
}
