#include "../output_buffer.hpp"

#include <random>

#include <gtest/gtest.h>

#include "../job_items.hpp"

namespace system_service {
namespace {

constexpr std::size_t a_megabyte = std::size_t{1} << 20;

std::string bytes_of(const OutputBuffer::Part& part, const OutputChunk& chunk) {
  return part.bytes.substr(chunk.offset - part.chunks.front().offset, chunk.size);
}

std::string text_of(const OutputBuffer::Part& part) {
  std::string text;
  for (const OutputChunk& chunk : part.chunks)
    text += (chunk.is_stderr ? "!" : "") + bytes_of(part, chunk) + '|';
  return text;
}

TEST(OutputBuffer, gives_whole_lines_and_resumes_at_an_offset) {
  OutputBuffer buffer;
  buffer.write(false, "one\ntw");
  buffer.write(true, "wrong\r\n");
  buffer.write(false, "o\n\nrest");
  const OutputBuffer::Part part = buffer.read(0, a_megabyte);
  EXPECT_EQ(text_of(part), "one\n|!wrong\r\n|two\n\n|");
  EXPECT_FALSE(part.is_end);
  buffer.finish();
  EXPECT_EQ(text_of(buffer.read(part.next, a_megabyte)), "rest|");
  EXPECT_TRUE(buffer.read(part.next, a_megabyte).is_end);
  EXPECT_FALSE(buffer.read(part.next, 0).is_end) << "there is output left";
  EXPECT_TRUE(buffer.read(500, a_megabyte).is_end) << "also when the reader asks for more than was written";
}

TEST(OutputBuffer, lines_are_numbered_for_readers_of_rows) {
  OutputBuffer buffer;
  buffer.write(false, "one\ntwo\r\n");
  buffer.write(true, "three");
  buffer.finish();
  const OutputBuffer::LinePosition from = buffer.after_lines(1);
  EXPECT_EQ(line_item(buffer.read(from.offset, a_megabyte), from.lines).to_json(),
            R"({"last":3,"lines":[{"stream":"stdout","text":"two"},{"stream":"stderr","text":"three"}]})");
}

TEST(OutputBuffer, a_very_long_line_is_cut_between_characters_and_marked) {
  OutputBuffer buffer;
  buffer.write(false, std::string(OutputBuffer::max_line_bytes, 'x') + "\xE2\x82");
  buffer.write(false, "\xAC\n");
  const OutputBuffer::Part part = buffer.read(0, 2 * a_megabyte);
  ASSERT_EQ(part.chunks.size(), 2U);
  EXPECT_TRUE(part.chunks[0].continues);
  EXPECT_EQ(bytes_of(part, part.chunks[1]), "\xE2\x82\xAC\n");
  EXPECT_FALSE(part.chunks[1].continues);
}

TEST(OutputBuffer, drops_the_oldest_output_when_nobody_has_read_for_long_and_leaves_a_gap) {
  OutputBuffer buffer(0);
  const std::string line = std::string(999, 'x') + '\n';
  for (int i = 0; i < 26'000; ++i) buffer.write(false, line);
  EXPECT_TRUE(buffer.has_room());
  EXPECT_LE(buffer.bytes(), OutputBuffer::max_bytes);
  const std::uint64_t first = buffer.read(10, 1).chunks.at(0).offset;
  EXPECT_GT(first, 10'000'000U);
  EXPECT_EQ(buffer.after_lines(10).lines, first / line.size());
}

TEST(OutputBuffer, a_reader_gets_every_byte_of_random_writes_even_when_it_asks_again) {
  std::minstd_rand random(7);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same cases in every run
  OutputBuffer buffer;
  std::array<std::string, 2> written, read;
  std::uint64_t next = 0;
  const auto read_some = [&] {
    (void)buffer.read(next, random() % a_megabyte);  // its response is lost
    const OutputBuffer::Part part = buffer.read(next, random() % (a_megabyte / 8));
    for (const OutputChunk& chunk : part.chunks) {
      EXPECT_EQ(chunk.offset, std::exchange(next, chunk.offset + chunk.size));
      read[chunk.is_stderr ? 1 : 0] += bytes_of(part, chunk);
    }
    return part.is_end;
  };
  while (written[0].size() < 2 * OutputBuffer::max_bytes) {
    while (!buffer.has_room()) read_some();
    const std::size_t stream = random() % 8 == 0 ? 1 : 0;
    std::string bytes(1 + random() % 60'000, static_cast<char>('a' + random() % 26));
    if (random() % 3 > 0) bytes[random() % bytes.size()] = '\n';
    written[stream] += bytes;
    buffer.write(stream == 1, bytes);
  }
  EXPECT_LE(buffer.bytes(), OutputBuffer::max_bytes);
  buffer.finish();
  while (!read_some()) continue;
  EXPECT_TRUE(read == written);
}

}  // namespace
}  // namespace system_service
