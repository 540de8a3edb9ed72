// The entry point of p2p_admin.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <exception>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <fcntl.h>
#include <unistd.h>

#include "base/memory/returned_memory.hpp"
#include "base/processes/process_limits.hpp"
#include "cli/command_line/corrected_line.hpp"
#include "cli/process_1.hpp"
#include "cli/program.hpp"
#include "net/loop/detached_thread.hpp"
#include "net/tls/openssl_exit.hpp"

namespace {

/// If stdin, stdout or stderr is closed, the next opened file gets its descriptor number, and output for the
/// terminal would be written into that file. /dev/null takes its place; for stdout it is read-only, so that
/// writing fails instead of losing data, and for stdin write-only, so that it does not pass for empty input.
void keep_standard_streams() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd)
    if (::fcntl(fd, F_GETFD) == -1) (void)::open("/dev/null", fd == STDOUT_FILENO ? O_RDONLY : O_WRONLY);
}

/// Overwrites the values of options that take a secret: every user of the machine can read /proc/PID/cmdline.
void erase_secret_arguments(std::span<char*> arguments) {
  bool is_value = false;
  for (char* const argument : arguments) {
    const std::string_view word(argument), name = word.substr(0, word.find('='));
    const bool is_secret_option = p2p::takes_secret(name);
    const std::size_t kept = is_secret_option ? name.size() + 1 : word.size();
    const std::size_t from = is_value ? 0 : std::min(kept, word.size());
    is_value = !is_value && is_secret_option && name == word;
    std::fill(argument + from, argument + word.size(), 'x');
  }
}

int run_main(int argc, char** argv) {
  using namespace p2p;
  try {
    const std::span<char*> arguments(argv + std::min(argc, 1), argv + argc);
    const std::vector<std::string> words(arguments.begin(), arguments.end());
    erase_secret_arguments(arguments);  // before a container's process 1 keeps a copy
    leave_process_1();
    keep_standard_streams();
    std::signal(SIGPIPE, SIG_IGN);  // write() returns EPIPE instead
    std::signal(SIGXFSZ, SIG_IGN);  // EFBIG, at the limit of file sizes
    return_freed_memory();
    skip_openssl_cleanup();
    if (!words.empty() && words.front() == "run") skip_openssl_cipher_names();
    const ClientEnvironment environment = read_client_environment();
    const SystemClock clock;
    Terminal terminal(Terminal::detect(environment.columns));
    CliContext cli{terminal, environment, clock};
    return run_program(words, cli);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "error: %s\n", exception_text(error.what()).c_str());
    return 1;
  }
}

}  // namespace

int main(int argc, char** argv) { return p2p::exit_status_of_main(run_main(argc, argv)); }
