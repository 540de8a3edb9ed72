#include "files/copy_message.hpp"

#include <algorithm>
#include <array>

#include "files/file_names.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 19> copy_op_names{
    "folder", "link",    "file",    "problem",  "same",    "differs",   "begin",  "end",     "abort", "fetch",
    "want",   "compare", "settled", "progress", "changed", "unchanged", "failed", "warning", "read"};

bool read_copy_member(const Value& member, std::uint64_t& number) {
  if (member.kind() != Value::Kind::integer || member.as_int() < 0) return member.is_null();
  number = static_cast<std::uint64_t>(member.as_int());
  return true;
}

bool read_copy_member(const Value& member, std::string& bytes) {
  std::optional<std::string> decoded =
      member.is_string() ? decode_file_name(member.as_string()) : std::nullopt;
  if (!decoded) return member.is_null();
  bytes = *std::move(decoded);
  return true;
}

bool read_copy_digest(const Value& member, std::string& digest) {
  return read_copy_member(member, digest) &&
         (digest.empty() ||
          (digest.size() == 64 && digest.find_first_not_of("0123456789abcdef") == digest.npos));
}

std::string encode_within_limit(const std::string& bytes) {
  constexpr std::size_t kept = (max_copied_path - 3) / 2;
  if (bytes.size() <= max_copied_path) return encode_file_name(bytes);
  return encode_file_name(bytes.substr(0, kept) + "..." + bytes.substr(bytes.size() - kept));
}

}  // namespace

Value CopyMessage::to_value() const {
  Value value{{"op", copy_op_names.at(static_cast<std::size_t>(op))}};
  if (id != 0) value.set("id", id);
  if (!path.empty()) value.set("path", encode_within_limit(path));
  if (!text.empty()) value.set("text", encode_within_limit(text));
  if (mode != 0) value.set("mode", mode);
  if (offset != 0) value.set("offset", offset);
  if (size) value.set("size", *size);
  if (!sha256.empty()) value.set("sha256", sha256);
  if (!part_sha256.empty()) value.set("part_sha256", part_sha256);
  if (lacks_bits) value.set("lacks_bits", true);
  if (is_sparse) value.set("sparse", true);
  return value;
}

Result<CopyMessage> CopyMessage::parse(const ChannelFrame& frame) {
  const Result<Value> parsed = frame.message();
  if (!parsed) return fail(parsed.error());
  const Value& value = *parsed;
  const auto* const name =
      std::ranges::find(copy_op_names, value["op"].is_string() ? value["op"].as_string() : "");
  CopyMessage message;
  std::uint64_t mode = 0;
  if (name == copy_op_names.end() || !read_copy_member(value["id"], message.id) ||
      !read_copy_member(value["path"], message.path) || !read_copy_member(value["text"], message.text) ||
      !read_copy_member(value["mode"], mode) || mode > 0777 ||
      !read_copy_member(value["offset"], message.offset) ||
      (!value["size"].is_null() && !read_copy_member(value["size"], message.size.emplace())) ||
      !read_copy_digest(value["sha256"], message.sha256) ||
      !read_copy_digest(value["part_sha256"], message.part_sha256))
    return fail(Errc::parse_error,
                "the copy stopped because the other machine sent an invalid message; check that both run the "
                "same release of p2p_admin, and copy again");
  message.op = static_cast<Op>(name - copy_op_names.begin());
  message.mode = static_cast<std::uint32_t>(mode);
  message.lacks_bits = value["lacks_bits"] == Value(true);
  message.is_sparse = value["sparse"] == Value(true);
  return message;
}

std::unexpected<Error> unexpected_copy_message() {
  return fail(Errc::parse_error,
              "the copy stopped because the other machine sent an unexpected message; check that both run "
              "the same release of p2p_admin, and copy again");
}

}  // namespace p2p
