// For LD_PRELOAD: fsync and fdatasync wait while the file $SYNC_FOLDER/stall exists, and take 50 ms while $SYNC_FOLDER/slow
// does. If the main thread of a process calls them, they append its id to $SYNC_FOLDER/main.
#include <cstdlib>
#include <fstream>
#include <string>

#include <sys/syscall.h>
#include <unistd.h>

namespace {

int held_sync(long call, int fd) {
  constexpr useconds_t pause = 20'000, slow_sync = 50'000;
  if (const char* const folder = ::secure_getenv("SYNC_FOLDER")) {
    if (::gettid() == ::getpid())
      std::ofstream(std::string(folder) + "/main", std::ios::app) << ::getpid() << '\n';
    while (::access((std::string(folder) + "/stall").c_str(), F_OK) == 0) ::usleep(pause);
    if (::access((std::string(folder) + "/slow").c_str(), F_OK) == 0) ::usleep(slow_sync);
  }
  return static_cast<int>(::syscall(call, fd));
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int fsync(int fd) { return held_sync(SYS_fsync, fd); }
extern "C" [[gnu::visibility("default")]] int fdatasync(int fildes) {
  return held_sync(SYS_fdatasync, fildes);
}
