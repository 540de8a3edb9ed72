#include "base/secrets/random.hpp"

#include <cerrno>
#include <cstdio>
#include <cstdlib>

#include <sys/random.h>

namespace p2p {

void SystemRandom::fill(std::span<std::byte> bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::getrandom(bytes.data(), bytes.size(), 0);
    if (count > 0) {
      bytes = bytes.subspan(static_cast<std::size_t>(count));
    } else if (errno != EINTR) {
      std::fputs(
          "getrandom failed: the kernel gives no random bytes for generating keys, so the process aborts; "
          "allow the system call getrandom in the sandbox or container\n",
          stderr);
      std::abort();
    }
  }
}

}  // namespace p2p
