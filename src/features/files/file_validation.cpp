#include "files/file_validation.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/timerfd.h>
#include <sys/wait.h>

#include "base/processes/spawn.hpp"
#include "base/text/trimmed.hpp"
#include "files/confined_folder.hpp"
#include "files/file_names.hpp"

namespace p2p {
namespace {

constexpr time_t max_validation_seconds = 300;
constexpr std::size_t max_validation_output = 2000;

/// The path needs no quotes, so that it is safe however the user has quoted %s. Descriptor 3 is the file's folder.
std::string with_validated_path(std::string command, const PartFile& part) {
  std::error_code unknown;
  const std::string folder = std::filesystem::read_symlink(path_of_descriptor(part.folder()), unknown);
  const bool is_plain = !unknown && std::ranges::all_of(folder, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || std::string_view("/._-").contains(c);
  });
  const std::string path = joined_path(is_plain ? folder : path_of_descriptor(3), part.name());
  for (std::size_t at = 0; (at = command.find("%s", at)) != command.npos; at += path.size())
    command.replace(at, 2, path);
  return command;
}

/// Waits until the command has exited, and leaves it to be reaped. Otherwise says why it must be killed.
std::string await_validation(pid_t pid, std::array<pollfd, 4> watched, std::string& output) {
  const auto& [pipe, timer, interrupt, peer] = watched;
  std::string piece(std::size_t{64} << 10, '\0');
  for (siginfo_t exited{}; exited.si_pid == 0;) {
    if (::waitid(P_PID, static_cast<id_t>(pid), &exited, WEXITED | WNOHANG | WNOWAIT) != 0) return "was lost";
    if (::poll(watched.data(), watched.size(), exited.si_pid == 0 ? 10 : 0) <= 0) continue;
    if (timer.revents != 0) return fmt::format("did not finish within {} s", max_validation_seconds);
    if (interrupt.revents != 0 || peer.revents != 0) return "was interrupted";
    if (const ssize_t count = ::read(pipe.fd, piece.data(), piece.size()); count > 0)
      output.append(piece, 0, static_cast<std::size_t>(count));
    if (output.size() > max_validation_output)
      output.replace(0, output.size() - max_validation_output, "...");
  }
  return {};
}

}  // namespace

Result<void> FileValidation::run(const PartFile& part, int interrupt, std::string_view shown) const {
  if (command.empty()) return {};
  const UniqueFd timer(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC));
  const itimerspec limit{{}, {max_validation_seconds, 0}};
  std::array<int, 2> ends{};
  if (::timerfd_settime(timer.get(), 0, &limit, nullptr) != 0 || ::pipe2(ends.data(), O_CLOEXEC) != 0)
    return file_failure(shown, "starting --validate");
  const UniqueFd reader(ends[0]), writer(ends[1]);
  const auto pid = spawn_program({.arguments = {"/bin/sh", "-c", with_validated_path(command, part)},
                                  .environment = environment,
                                  .streams = {-1, writer.get(), writer.get()},
                                  .descriptor_3 = part.folder()});
  if (!pid) {
    errno = pid.error().number;
    return file_failure(shown, "starting --validate");
  }
  std::string output;
  std::string why = await_validation(
      *pid,
      {{{reader.get(), POLLIN, 0}, {timer.get(), POLLIN, 0}, {interrupt, POLLIN, 0}, {peer, POLLRDHUP, 0}}},
      output);
  (void)::kill(-*pid, SIGKILL);
  int status = -1;
  while (::waitpid(*pid, &status, 0) < 0 && errno == EINTR) continue;
  if (why.empty() && status == 0) return {};
  if (why.empty())
    why = fmt::format("exited with status {}",
                      WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
  std::ranges::replace_if(output, [](char c) { return c == '\0' || c == '\n'; }, ' ');
  return fail(Errc::conflict,
              shown_bytes(fmt::format("{}: not written, because the command of --validate {}{}{}", shown, why,
                                      output.empty() ? "" : ": ", trimmed(output))));
}

}  // namespace p2p
