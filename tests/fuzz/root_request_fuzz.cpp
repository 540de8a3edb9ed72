// The privileged helper parses these bytes as root. An accepted request is encoded to the same bytes, its journal line is
// one line of printable ASCII, and its command gets neither the caller's PATH nor a variable for the loader.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "root_helper/request.hpp"
#include "root_helper/variables.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p::root_helper;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (parse_header(bytes.substr(0, header_bytes)).value_or(0) > max_body_bytes) std::abort();
  const std::string_view body = bytes.substr(std::min(size, header_bytes));
  const Outcome<Request> request = parse_body(body);
  if (!request) return 0;
  const std::string again = encode_request(*request);
  if (again.substr(header_bytes) != body) std::abort();
  if (parse_header(again.substr(0, header_bytes)) != body.size()) std::abort();
  if (!std::ranges::all_of(describe(*request), [](char c) { return c >= ' ' && c <= '~'; })) std::abort();
  for (const std::string& variable : command_variables({}, request->variables))
    if (variable.starts_with("PATH=") || variable.starts_with("LD_")) std::abort();
  return 0;
}
