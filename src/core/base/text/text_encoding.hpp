// The encoding of text that people or other programs have saved. Ours is UTF-8, with or without a byte-order mark.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// Where the first invalid byte is; the size of `text` when there is none.
[[nodiscard]] std::size_t valid_utf8_bytes(std::string_view text) noexcept;

/// `text` without the mark EF BB BF, which Windows programs write before UTF-8.
[[nodiscard]] std::string_view without_byte_order_mark(std::string_view text) noexcept;

/// Whether the bytes are UTF-16 with a mark, as PowerShell and Notepad save it. Random bytes are not.
[[nodiscard]] bool is_utf16(std::string_view bytes) noexcept;

/// The text of a file that a person has saved, without its byte-order mark. UTF-16 with a mark becomes UTF-8, and other
/// bytes stay as they are.
[[nodiscard]] Result<std::string> decode_text(std::string_view bytes);

/// Why the bytes are not text of ours: "is UTF-16 text; save it as UTF-8". Empty when they are.
[[nodiscard]] std::string encoding_error(std::string_view bytes);

}  // namespace p2p
