SELECT extract(epoch FROM time)::int8 AS time, node, cpu_seconds / nullif(sampled_seconds * cpus, 0) AS cpu, memory_bytes AS memory,
       disk_used_bytes::float8 / nullif(disk_capacity_bytes, 0) AS disk, sync_p99,
       reads / nullif(sampled_seconds, 0) AS reads, follower_reads / nullif(sampled_seconds, 0) AS follower_reads
FROM spanlite_node_history
WHERE seconds = $1 AND time > now() - make_interval(secs => $2)
ORDER BY 1, 2
