#include "archive/tar_input.hpp"

#include <array>
#include <utility>

#include <zlib.h>

namespace p2p {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t tar_block = 512, inflated_piece_bytes = std::size_t{256} * 1024;
constexpr std::size_t ustar_offset = 257;
constexpr int gzip_window_bits = 16 + MAX_WBITS;

constexpr std::array<std::pair<std::string_view, const char*>, 4> other_compressions{
    {{"\xFD\x37zXZ"sv, "xz"},
     {"\x28\xB5\x2F\xFD"sv, "zstd"},
     {"BZh"sv, "bzip2"},
     {"\x04\x22\x4D\x18"sv, "lz4"}}};

}  // namespace

std::unexpected<Error> damaged_archive(const std::string& why) {
  return fail(Errc::invalid_params, "the archive is incomplete or damaged (" + why + "); use another backup");
}

TarInput::TarInput(const TarSource& source) : source_(source) {}

TarInput::~TarInput() {
  if (gzip_) ::inflateEnd(gzip_.get());
}

Result<void> TarInput::fill() {
  if (!unread_.empty() || has_source_ended_) return {};
  const Result<std::string_view> bytes = source_();
  if (!bytes) return fail(bytes.error());
  unread_ = *bytes;
  has_source_ended_ = unread_.empty();
  return {};
}

Result<void> TarInput::begin() {
  while (head_.size() < tar_block && !has_source_ended_) {
    if (auto filled = fill(); !filled) return filled;
    head_ += std::exchange(unread_, {});
  }
  if (head_.empty()) return damaged_archive("it is empty");
  unread_ = head_;
  // A plain archive begins with the name of a file, which can look like anything.
  if (head_.size() >= tar_block && unread_.substr(ustar_offset).starts_with("ustar")) return {};
  for (const auto& [magic, tool] : other_compressions)
    if (head_.starts_with(magic))
      return fail(Errc::invalid_params, std::string("the archive is compressed with ") + tool +
                                            "; decompress it, for example with `" + tool +
                                            " -dc FILE | p2p_admin service restore SERVICE -`");
  if (!head_.starts_with("\x1F\x8B")) return {};
  gzip_ = std::make_unique<z_stream>();
  inflated_.resize(inflated_piece_bytes);
  if (inflateInit2(gzip_.get(), gzip_window_bits) != Z_OK) return fail(Errc::internal, "zlib: no memory");
  return {};
}

/// A gzip file may have several members, and zeros after the last one.
Result<std::string_view> TarInput::next_inflated() {
  for (;;) {
    if (auto filled = fill(); !filled) return fail(filled.error());
    if (!is_within_member_) {
      if (unread_.empty()) return std::string_view();
      unread_.remove_prefix(std::min(unread_.size(), unread_.find_first_not_of('\0')));
      if (unread_.empty()) continue;
      (void)::inflateReset(gzip_.get());
    }
    gzip_->next_in = reinterpret_cast<Bytef*>(const_cast<char*>(unread_.data()));  // NOLINT: it is only read
    gzip_->avail_in = static_cast<uInt>(unread_.size());
    gzip_->next_out = reinterpret_cast<Bytef*>(inflated_.data());
    gzip_->avail_out = static_cast<uInt>(inflated_.size());
    const int status = ::inflate(gzip_.get(), Z_NO_FLUSH);
    if (status != Z_OK && status != Z_STREAM_END)
      return damaged_archive(std::string("gzip: ") + (gzip_->msg != nullptr ? gzip_->msg : "it ends early"));
    is_within_member_ = status == Z_OK;
    unread_.remove_prefix(unread_.size() - gzip_->avail_in);
    if (const std::size_t size = inflated_.size() - gzip_->avail_out; size > 0)
      return std::string_view(inflated_).substr(0, size);
  }
}

Result<std::string_view> TarInput::next() {
  if (auto ready = head_.empty() ? begin() : fill(); !ready) return fail(ready.error());
  const Result<std::string_view> bytes = gzip_ ? next_inflated() : std::exchange(unread_, {});
  if (!bytes) return bytes;
  if (const std::size_t last = bytes->find_last_not_of('\0'); last != std::string_view::npos)
    content_end_ = size_ + last + 1;
  size_ += bytes->size();
  return bytes;
}

Result<void> TarInput::check_end(std::uint64_t position) {
  while (content_end_ <= position) {
    const Result<std::string_view> bytes = next();
    if (!bytes) return fail(bytes.error());
    if (!bytes->empty()) continue;
    if (size_ < position + 2 * tar_block) return damaged_archive("its end is missing");
    return {};
  }
  return damaged_archive("more data follows its end");
}

}  // namespace p2p
