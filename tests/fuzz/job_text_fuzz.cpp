// A command's output is whatever a machine prints. None of it may control the terminal, and its bytes must survive base64.
// The same bytes as a file for --node never give an empty list, which would select all machines.
#include <cstdint>
#include <cstdlib>

#include <p2p/detail/base64.hpp>

#include "base/log/log_line.hpp"
#include "cli/command_line/node_files.hpp"
#include "cli/commands/jobs/job_text.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  std::string text = p2p::job_line_text(bytes);
  if (p2p::is_plain_ascii(bytes) && !bytes.contains('\n') && text != bytes) std::abort();
  std::erase(text, '\t');
  if (p2p::escape_control(text) != text) std::abort();

  std::string decoded;
  if (!p2p::detail::append_from_base64(p2p::detail::to_base64(bytes), decoded) || decoded != bytes)
    std::abort();
  decoded.clear();
  if (p2p::detail::append_from_base64(bytes, decoded) && p2p::detail::to_base64(decoded) != bytes)
    std::abort();

  if (const auto names = p2p::parse_node_file(bytes); names && names->empty()) std::abort();
  return 0;
}
