#include "runner/descendants.hpp"

#include <algorithm>
#include <csignal>

#include <sys/wait.h>

#include "host/group_usage.hpp"

namespace p2p {

std::vector<pid_t> descendants() {
  constexpr std::size_t most = 100'000;  // processes that keep forking must not keep us here
  std::vector<pid_t> found{::getpid()};
  for (std::size_t i = 0; i < std::min(found.size(), most); ++i)
    for (const std::int64_t child : children_of(found[i])) found.push_back(static_cast<pid_t>(child));
  found.erase(found.begin());
  return found;
}

void kill_descendants() {
  constexpr int rounds = 5000;
  constexpr timespec pause{0, 2'000'000};
  sigset_t child_ended;
  ::sigemptyset(&child_ended);
  ::sigaddset(&child_ended, SIGCHLD);
  for (int round = 0; round < rounds; ++round) {
    for (const pid_t pid : descendants()) ::kill(pid, SIGKILL);
    pid_t reaped = 1;
    while (reaped > 0) reaped = ::waitpid(-1, nullptr, WNOHANG);
    if (reaped < 0) return;
    ::sigtimedwait(&child_ended, nullptr, &pause);
  }
}

}  // namespace p2p
