// What p2p_as_root sends to the helper, and what it gets back. Bytes in, bytes out.
//
//   request   "p2proot1", the size of the body (4 bytes, little-endian), the body
//   body      fields, each a letter, a text and a NUL: one `d` (folder), one or more `a` (argument), any `v` (variable)
//   response  the exit status (1 byte), a message that may be empty, a NUL
//
// Four descriptors travel with the first byte of the request: stdin, stdout, stderr and the working directory.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace p2p::root_helper {

/// Exit statuses of p2p_as_root itself.
inline constexpr int no_helper = 125, cannot_run = 127;

inline constexpr std::size_t header_bytes = 12;
/// Both are above what the kernel lets a program start with by default. They bound the helper's memory.
inline constexpr std::size_t max_body_bytes = std::size_t{4} << 20, max_fields = std::size_t{1} << 18;

/// The error is a message for the caller. It never contains the value of a variable.
template <class T>
using Outcome = std::expected<T, std::string>;

struct Request {
  std::string folder;                  ///< an absolute path
  std::vector<std::string> command;    ///< not empty
  std::vector<std::string> variables;  ///< NAME=VALUE
};

struct Response {
  int status = 0;
  std::string message{};
};

/// Whether `text` has the form NAME=VALUE.
[[nodiscard]] bool is_assignment(std::string_view text);

/// Header and body.
[[nodiscard]] std::string encode_request(const Request& request);
/// The size of the body that follows.
[[nodiscard]] Outcome<std::size_t> parse_header(std::string_view header);
[[nodiscard]] Outcome<Request> parse_body(std::string_view body);

/// `text` in double quotes, as printable ASCII on one line.
[[nodiscard]] std::string in_quotes(std::string_view text);
/// For the journal: the command, the folder and the names of the variables.
[[nodiscard]] std::string describe(const Request& request);

}  // namespace p2p::root_helper
