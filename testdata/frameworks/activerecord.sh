# source: rails
# packages: ruby-activerecord ruby-activejob ruby-actionpack ruby-pg ruby-sqlite3 ruby-bcrypt ruby-msgpack ruby-zeitwerk

ruby -rpg -e 'c = PG.connect; ["", "2"].each { c.exec "CREATE DATABASE activerecord_unittest#{_1}" }'
cd activerecord
cat >/tmp/run.rb <<'END'
require "minitest"

# Debian's minitest-reporters does not work with its Ruby, so this writes the results.
# Some tests fork, so there is no buffer, and only the first process writes the end.
WRITE = ->(line) { File.write("#{ENV["OUT"]}/results.xml", line + "\n", mode: "a") }
WRITE["<testsuite>"]
pid = Process.pid
at_exit { WRITE["</testsuite>"] if Process.pid == pid }
Minitest::SummaryReporter.prepend(Module.new do
  def record(result)
    quote = ->(text) { text.dump[1..-2].encode(xml: :attr) }
    problem = "<#{result.skipped? ? "skipped" : "failure"} message=#{quote[result.failure.message]}/>" unless result.passed?
    WRITE["<testcase classname=#{quote[result.klass.to_s]} name=#{quote[result.name]}>#{problem}</testcase>"]
    super
  end
end)

# These are the files of "rake test:postgresql".
files = Dir["test/cases/**/*_test.rb"].grep_v(%r{/adapters/|/encryption/performance}) + Dir["test/cases/adapters/postgresql/**/*_test.rb"]
files.each { require "./#{_1}" }
END
ARCONN=postgresql ruby -Itest -Ilib -I../activesupport/lib /tmp/run.rb --seed=1 --verbose
