"""A service that writes log lines."""


TALKER = """
#include <p2p/service.hpp>
using namespace p2p;
class Talker : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "talker";
  SERVICE_METHOD(say, (text, times = 1), public = true, role = "viewer");
  Task<std::int64_t> say(std::string text, std::int64_t times) {
    for (std::int64_t i = 0; i < times; ++i) logger.warning("says {}", text, "number"_a = i);
    co_await sleep(1_ms);
    logger.info("has said {}", text);
    co_return times;
  }
  SERVICE_METHOD(flood, (lines, text), public = true, role = "viewer");
  std::int64_t flood(std::int64_t lines, std::string text) {
    for (std::int64_t i = 0; i < lines; ++i) logger.info("{} {}", i, text);
    return lines;
  }
};
EXPORT_SERVICE(Talker)
"""
