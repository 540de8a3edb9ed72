#include "base/processes/signal_text.hpp"

#include <csignal>
#include <string_view>
#include <utility>

#include <fmt/format.h>

namespace p2p {

std::string signal_text(int number) {
  // glibc has sigabbrev_np() only since 2.32.
  constexpr std::pair<int, std::string_view> names[] = {
      {SIGHUP, "HUP"},   {SIGINT, "INT"},   {SIGQUIT, "QUIT"}, {SIGILL, "ILL"},   {SIGTRAP, "TRAP"},
      {SIGABRT, "ABRT"}, {SIGBUS, "BUS"},   {SIGFPE, "FPE"},   {SIGKILL, "KILL"}, {SIGUSR1, "USR1"},
      {SIGSEGV, "SEGV"}, {SIGUSR2, "USR2"}, {SIGPIPE, "PIPE"}, {SIGALRM, "ALRM"}, {SIGTERM, "TERM"},
      {SIGXCPU, "XCPU"}, {SIGXFSZ, "XFSZ"}, {SIGSYS, "SYS"}};
  for (const auto& [signal, name] : names)
    if (signal == number) return fmt::format("signal {} (SIG{})", number, name);
  return fmt::format("signal {}", number);
}

}  // namespace p2p
