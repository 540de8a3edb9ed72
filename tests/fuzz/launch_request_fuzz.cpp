// The launcher parses these bytes as root. An accepted request names only folders directly inside the launcher's own,
// and puts nothing into the command that systemd would expand or split.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>

#include "launcher/account_files.hpp"
#include "launcher/unit_command.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p::launcher;
  const std::string_view line(reinterpret_cast<const char*>(data), size);
  const std::string answer = encode_answer(parse_answer(line));
  if (answer.size() > max_line_bytes || answer.find('\n') != answer.size() - 1) std::abort();
  const Outcome<Request> request =
      line.starts_with(read_prefix) ? parse_read_request(line) : parse_request(line);
  if (!request) return 0;
  const Names names = names_of(*request);
  const auto parent = [](const std::filesystem::path& path) { return path.lexically_normal().parent_path(); };
  if (parent(names.state_folder) != state_root || parent(names.cache_folder) != cache_root ||
      parent(names.private_folder) != cache_root)
    std::abort();
  if (names.account.size() > 31 || names.unit.size() > 255) std::abort();
  const auto special_characters = [](const Request& of) {
    std::string all;
    for (const std::string& word : unit_command(of, {})) all += word + '\n';
    std::erase_if(
        all, [](char c) { return c > ' ' && c <= '~' && !std::string_view("/.$%*?[:=@\\\"'").contains(c); });
    return all;
  };
  Request plain = *request;
  plain.service = "a";
  if (special_characters(*request) != special_characters(plain)) std::abort();
  return 0;
}
