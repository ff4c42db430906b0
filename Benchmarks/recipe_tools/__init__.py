"""What the comparison of the recipes needs besides its workloads and the harness."""
