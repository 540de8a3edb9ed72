#include "cli/connection/secret_file.hpp"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/staged_file.hpp"
#include "base/files/unique_fd.hpp"
#include "base/text/text_encoding.hpp"
#include "config/guarded_file.hpp"
#include "config/written_path.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

constexpr std::size_t secret_limit = 64 * 1024;

std::unexpected<Error> unreadable(const std::string& path) {
  return fail(Errc::invalid_params, fmt::format("{}: cannot be read: {}", path, ::strerror(errno)));
}

/// A shell leaves ~ as it is in --token-file=~/token and in @~/notes.txt.
std::string whole_path(const std::string& path) {
  const char* home = ::getenv("HOME");
  return written_path(path, home_folder(home == nullptr ? "" : home)).value_or(path);
}

Result<std::string> read_all(int fd, const std::string& path, std::size_t limit) {
  std::string text;
  char bytes[65536];
  for (;;) {
    const ssize_t count = ::read(fd, bytes, sizeof bytes);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return unreadable(path);
    if (count == 0) return text;
    text.append(bytes, static_cast<std::size_t>(count));
    if (text.size() > limit)
      return fail(Errc::invalid_params,
                  fmt::format("{}: larger than {} KiB, which is the limit; check that it is the right file",
                              path, limit / 1024));
  }
}

/// Creates the missing directories above `path`, with mode 0700.
void create_parent_folders(const std::string& path) {
  for (auto slash = path.find('/', 1); slash != path.npos; slash = path.find('/', slash + 1))
    ::mkdir(path.substr(0, slash).c_str(), 0700);  // errors show up when the file is opened
}

}  // namespace

Result<void> write_secret_file(const std::string& path, std::string_view bytes) {
  create_parent_folders(path);
  const Result<void> written = write_atomically(path, bytes, {.mode = 0600});
  return written ? written : fail(Errc::invalid_params, written.error().message());
}

Result<std::string> read_file_or_stdin(const std::string& text, std::size_t limit) {
  if (text == "-") return read_all(STDIN_FILENO, "standard input", limit);
  const std::string path = whole_path(text);
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return unreadable(path);
  return read_all(file.get(), path, limit);
}

Result<Secret> read_secret_file(const std::string& name) {
  const std::string path = name == "-" ? name : whole_path(name);
  struct stat facts{};
  if (path != "-") {
    if (::stat(path.c_str(), &facts) != 0) return unreadable(path);
    const UniqueFd file(::open(path.c_str(), O_PATH | O_CLOEXEC));
    if (S_ISREG(facts.st_mode) && (facts.st_mode & 077) != 0 && !is_mounted_secret(file.get(), facts))
      return fail(Errc::invalid_params, path + ": other users can read this secret",
                  Value{{"hint", "chmod 0600 " + shell_quote(path)}});
  }
  Result<std::string> text = read_file_or_stdin(path, secret_limit);
  if (!text) return fail(text.error());
  if (is_utf16(*text)) return fail(Errc::invalid_params, path + ": " + encoding_error(*text));
  text->erase(0, text->size() - without_byte_order_mark(*text).size());
  while (!text->empty() && (text->back() == '\n' || text->back() == '\r')) text->pop_back();
  return Secret(*std::move(text));
}

Secret without_white_space(std::string_view text) {
  constexpr std::string_view white = " \t\r\n";
  const auto begin = text.find_first_not_of(white), end = text.find_last_not_of(white);
  return begin == text.npos ? Secret() : Secret(std::string(text.substr(begin, end - begin + 1)));
}

Result<Secret> read_token_file(const std::string& path) {
  const Result<Secret> text = read_secret_file(path);
  return text ? Result<Secret>(without_white_space(text->reveal())) : fail(text.error());
}

}  // namespace p2p
